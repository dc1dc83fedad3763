// Finds the messages that carry a value from one of the user's requests.

import { isWhole, scalarsIn } from '../../report/assets/knowledge/tokens.js';

/** @typedef {import('../../report/assets/cluster/recording.js').Message} Message */

/**
 * A value that a request was the first to use.
 * @typedef {object} SentValue
 * @property {string} field  the request's field that held it
 * @property {string} text  the value as JSON
 * @property {string} [key]  the request's key as JSON, if it has one
 */

/** The number of recently sent values whose messages the diagram highlights. */
const SENT_MAX = 3;
/** A shorter number could also be a term, an offset or a counter, so it counts only in a field that is named for values. */
const SMALL_NUMBER = /^-?\d{1,5}$/;
/** The names of such fields. */
const VALUE_FIELD = /^(\w+_)?(message|msg|element|value|val|item|payload|batch|data)s?$/i;
const FIELD = /"((?:[^"\\]|\\.)*)"\s*:/g;

export class Carried {
  constructor() {
    /** The latest values, newest first. @type {SentValue[]} */
    this.values = [];
    /** The result for each message, because the diagram asks in every frame. @type {WeakMap<Message, string>} */
    this.found = new WeakMap();
  }

  /** @param {SentValue[]} values  oldest first */
  follow(values) {
    this.values = values.slice(-SENT_MAX).toReversed();
    this.found = new WeakMap();
  }

  /**
   * Returns the newest of the values that a message carries, as JSON, or '' if it carries none.
   * @param {Message} message
   */
  by(message) {
    const text = this.found.get(message) ?? this.values.find((value) => carries(message.body, value))?.text ?? '';
    this.found.set(message, text);
    return text;
  }
}

/**
 * @param {string} body
 * @param {SentValue} value
 */
function carries(body, { field, text, key }) {
  // The last number of a truncated body may be the beginning of a longer one.
  const intact = isWhole(body) ? body : body.replace(/[-\d.eE+]*…?$/, '');
  const fields = [...intact.matchAll(FIELD)].map(([, name]) => name);
  if (!SMALL_NUMBER.test(text)) return fields.includes(text) || scalarsIn(intact, new Set(fields)).includes(text);
  // Each key has its own sequence of small values.
  if (key && !scalarsIn(intact, new Set(['key'])).includes(key)) return false;
  return scalarsIn(intact, new Set(fields.filter((name) => name === field || VALUE_FIELD.test(name)))).includes(text);
}
