// The scalars of a body with the names of their fields. It works on the text, so that a body that was cut off still
// gives what it has.

const TOKEN = /"((?:[^"\\]|\\.)*)"(\s*:)?|-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?/g;

/** The fields of every message, which say nothing about the workload. */
const ENVELOPE = new Set(['type', 'msg_id', 'in_reply_to']);

/**
 * Calls `see` with each number and text of a body, as JSON, and with the name of the innermost field that holds it.
 * @param {string} body
 * @param {(field: string, value: string) => void} see
 */
function eachScalar(body, see) {
  let field = '';
  for (const [token, name, colon] of body.matchAll(TOKEN)) {
    if (colon) field = name;
    else if (!ENVELOPE.has(field)) see(field, token);
  }
}

/**
 * Returns the scalars in one of these fields.
 * @param {string} body
 * @param {Set<string>} fields
 */
export function scalarsIn(body, fields) {
  /** @type {string[]} */
  const found = [];
  eachScalar(body, (field, value) => {
    if (fields.has(field)) found.push(value);
  });
  return found;
}

/**
 * Returns whether a body is complete.
 * @param {string} body
 */
export function isWhole(body) {
  return body.endsWith('}');
}
