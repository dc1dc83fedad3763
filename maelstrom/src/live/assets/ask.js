// The form that sends requests to nodes. Its fields come from the workload's protocol, and each reply is listed beside
// its request.

import { by, element } from '../../report/assets/cluster/dom.js';
import { inexactNumber, parseExact } from '../../report/assets/cluster/json.js';

/**
 * A request type of the workload's protocol.
 * @typedef {object} Spec
 * @property {Record<string, unknown>} request  an example body
 * @property {{ name: string, about: string, new?: boolean }[]} fields
 * @property {'client' | 'bench'} from
 */

/**
 * A request from the user, and its reply as JSON once the outcome is known. `text` is shown in place of the body.
 * @typedef {{ node: string, body: Record<string, unknown>, text?: string, reply?: string }} Exchange
 */

/**
 * @typedef {object} Cluster
 * @property {string[]} nodes
 * @property {Spec[]} requests
 * @property {() => string[]} running  returns the nodes that are neither killed nor paused
 * @property {() => Exchange[]} exchanges  returns the user's requests that are part of the run, oldest first
 * @property {(node: string, body: Exchange['body']) => Promise<string | undefined>} send  sends a request, and
 *   waits for its outcome. If the request did not run, returns the reason.
 * @property {boolean} [refusesUsedValues]  whether `send` refuses a value that the run has used
 */

/** The first ID for requests from this form. The workload's own IDs stay below it, so the two don't collide. */
const FIRST_NEW = 1_000_000;
/** The maximum number of replies in the list. */
const ANSWERS_MAX = 6;
/**
 * The last entry of the menu, whose only field holds the whole body.
 * @type {Spec}
 */
const ANY_BODY = { request: { body: { type: 'read' } }, fields: [{ name: 'body', about: '' }], from: 'client' };

export class Ask {
  /** @param {Cluster} cluster */
  constructor(cluster) {
    this.cluster = cluster;
    this.next = FIRST_NEW;
    this.turn = 0;
    /** Why the last request did not run. */
    this.problem = '';
    /** @type {Exchange[]} */
    this.exchanges = [];
    /** Whether the user has chosen the receiving node in the menu. */
    this.isNodeChosen = false;
    const specs = cluster.requests.filter(({ from }) => from === 'client');
    /** @type {Spec[]} */
    this.specs = [...specs, ANY_BODY];
    /** The inputs of each request type, in the order of its fields. They are built once, so they keep their text. */
    this.inputs = this.specs.map(({ request, fields }) => fields.map(({ name }) => inputFor(name, request[name])));
    this.type = element('select', { name: 'type' }, ...specs.map(({ request }, i) => element('option', { value: `${i}` }, `${request.type}`)),
      element('option', { value: `${specs.length}` }, 'any body'));
    this.node = element('select', { name: 'node' }, element('option', { value: '' }, 'the next that runs'),
      ...cluster.nodes.map((name) => element('option', {}, name)));
    this.fields = element('div', { style: /** @type {any} */ ('display: contents') });
    by('ask').append(labelled('request', this.type), this.fields, labelled('to', this.node), element('button', {}, 'Send'));
    this.type.onchange = () => this.fill();
    this.node.onchange = () => (this.isNodeChosen = true);
    by('ask').onsubmit = (event) => {
      event.preventDefault();
      this.send();
    };
    this.fill();
    this.show();
  }

  get spec() {
    return this.specs[Number(this.type.value)];
  }

  /** The fields of the chosen request type, each with its input. */
  get shown() {
    const inputs = this.inputs[Number(this.type.value)];
    return this.spec.fields.map((field, i) => ({ ...field, input: inputs[i] }));
  }

  /** Shows the inputs of the chosen request type. */
  fill() {
    this.fields.replaceChildren(...this.shown.map(({ name, input, about }) => labelled(name, input, about)));
    this.renew();
  }

  /**
   * Returns an unused ID of the same type as `example`: a string or a number.
   * @param {unknown} example
   */
  fresh(example) {
    return typeof example === 'string' ? `${example.replace(/\d+$/, '')}${this.next}` : this.next;
  }

  /**
   * Makes a node the receiver, unless the user has chosen one in the menu.
   * @param {string} node
   */
  suggest(node) {
    if (!this.isNodeChosen && this.cluster.nodes.includes(node)) this.node.value = node;
  }

  /**
   * Builds the request body from the inputs. Throws an error with a message for the user if it cannot be sent.
   * @returns {Exchange['body']}
   */
  body() {
    const { request } = this.spec;
    const values = Object.fromEntries(this.shown.map(({ name, input }) =>
      [name, typeof request[name] === 'string' ? input.value : parseInput(input.value)]));
    const body = this.spec === ANY_BODY ? values.body : { type: request.type, ...values };
    if (typeof body?.type !== 'string') throw new Error('The body must be an object with a type, such as {"type":"read"}.');
    // Sending a value twice by accident could make a checker blame a correct node.
    const used = !this.cluster.refusesUsedValues && this.shown.find((field) => field.new && this.isUsed(field.name, body[field.name]));
    if (used) throw new Error(`Each request needs a new value. Edit "${used.name}" first.`);
    return body;
  }

  /**
   * Returns whether one of the user's requests of the chosen type has this value in this field.
   * @param {string} name
   * @param {unknown} value
   */
  isUsed(name, value) {
    return this.exchanges.some(({ body }) => body.type === this.spec.request.type && JSON.stringify(body[name]) === JSON.stringify(value));
  }

  async send() {
    let body;
    try {
      body = this.body();
    } catch (error) {
      this.show(/** @type {Error} */ (error).message);
      revealNewest();
      return;
    }
    const running = this.cluster.running();
    const node = this.node.value || running[this.turn++ % running.length] || this.cluster.nodes[0];
    const outcome = this.cluster.send(node, body);
    this.next++;
    this.show();
    revealNewest();
    const problem = await outcome;
    this.show(problem ? `The request did not run: ${problem}` : this.problem);
  }

  /**
   * Returns the unique values of the listed requests, oldest first.
   * @returns {import('./carried.js').SentValue[]}
   */
  sentValues() {
    return this.exchanges.flatMap(({ body }) => {
      const fields = this.specs.find(({ request }) => request.type === body.type)?.fields ?? [];
      return fields.filter((field) => field.new && field.name in body)
        .map(({ name }) => ({ field: name, text: JSON.stringify(body[name]), key: JSON.stringify(body.key) }));
    });
  }

  /**
   * Lists the newest requests of the run with their replies. Call this whenever they change.
   * @param {string} [problem]  a message to show above them
   */
  show(problem = '') {
    this.problem = problem;
    this.exchanges = this.cluster.exchanges();
    const items = this.exchanges.slice(-ANSWERS_MAX).toReversed().map(({ node, body, text, reply }) =>
      element('li', {}, element('span', {}, `${node} ← ${text ?? JSON.stringify(body)}`), element('b', {}, reply ?? '…')));
    if (problem) items.unshift(element('li', { className: 'problem' }, element('b', {}, problem)));
    by('replies').replaceChildren(...items);
    this.renew();
  }

  /**
   * Suggests an unused ID in each input whose value must be unique. A browser shows an input's default value only until
   * the user edits the input, so this never replaces the user's text.
   */
  renew() {
    for (const { name, input } of this.shown.filter((field) => field.new)) {
      const example = this.spec.request[name];
      while (this.isUsed(name, this.fresh(example))) this.next++;
      const text = textOf(this.fresh(example));
      if (text !== input.defaultValue) input.defaultValue = text;
    }
  }

  /**
   * Skips any IDs that this form may have used before the page was reloaded. Each ID belonged to an operation, so
   * skipping one ID per operation is enough.
   * @param {number} operations
   */
  skip(operations) {
    if (this.next >= FIRST_NEW + operations) return;
    this.next = FIRST_NEW + operations;
    // A new default would also clear the selection of a user who is about to type over it.
    if (!this.fields.contains(document.activeElement)) this.renew();
  }
}

/**
 * @param {string} name
 * @param {unknown} example
 */
function inputFor(name, example) {
  return element('input', { name, defaultValue: textOf(example), spellcheck: false });
}

/**
 * Parses an input that holds JSON. Throws an error with a message for the user if it cannot be sent as typed.
 * @param {string} text
 */
function parseInput(text) {
  let value;
  try {
    value = parseExact(text);
  } catch {
    throw new Error('A value is not JSON: numbers are written as 7, texts as "a", lists as [1, 2].');
  }
  const number = inexactNumber(text);
  if (number) throw new Error(`The number ${number} cannot be sent exactly. Use one with fewer digits.`);
  return value;
}

/** Scrolls the top entry of the list of replies into view. */
function revealNewest() {
  (by('replies').firstElementChild ?? by('replies')).scrollIntoView({ block: 'nearest' });
}

/**
 * Formats a value for an input: a string as it is, and anything else as JSON.
 * @param {unknown} value
 */
function textOf(value) {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/**
 * @param {string} name
 * @param {HTMLElement} field
 * @param {string} [about]
 */
function labelled(name, field, about) {
  return element('label', {}, name, field, about ? element('small', {}, about) : null);
}
