// Formats times, counts, message bodies and operations for display.

/** @typedef {import('../cluster/recording.js').Operation} Operation */

/** @param {number} us */
export function seconds(us) {
  return `${(us / 1e6).toFixed(Math.abs(us) < 1e8 ? 4 : 3)} s`;
}

/** @param {number} us */
export function milliseconds(us) {
  return `${(us / 1000).toFixed(us < 1e4 ? 3 : 1)} ms`;
}

/** @param {number} number */
export function count(number) {
  return number.toLocaleString('en');
}

/**
 * Returns a number with its noun, such as `1 run` or `2 runs`.
 * @param {number} number
 * @param {string} noun
 */
export function counted(number, noun) {
  return `${count(number)} ${noun}${number === 1 ? '' : 's'}`;
}

/**
 * Returns the number by which explanations cite an operation. That is the history index of its completion, if it has one.
 * @param {Pick<Operation, 'index' | 'completion'>} operation
 */
export function numberOf({ index, completion = -1 }) {
  return Math.max(index, completion);
}

/**
 * Returns the informative fields of a body, in one line.
 * @param {string} body
 * @param {number} length
 */
export function brief(body, length) {
  return body
    .slice(0, length + 80)
    .replace(/"(type|msg_id|in_reply_to)":\s*("[^"]*"|\d+),?\s*/g, '')
    .replace(/^\{|[,}\s]+$/g, '')
    // If there is only one field, drop its name.
    .replace(/^"\w+":\s*(?!.*":)/, '')
    // Restore the closing brace of an empty object, which was stripped above.
    .replace(/^\{$/, '{}')
    .replace(/"([a-z][\w-]*)"/gi, '$1')
    .replace(/([:,])\s*/g, '$1 ')
    .slice(0, length);
}

/**
 * Describes an operation, such as `write 4 to key 0`.
 * @param {Operation} operation
 */
export function wordsOf({ f, value }) {
  return `${f} ${value}`.trimEnd();
}

/**
 * Returns the name of an operation's client, such as `c7`, or its process if the client is unknown.
 * @param {Operation} operation
 */
export function clientOf({ client, process }) {
  return client || `process ${process}`;
}
