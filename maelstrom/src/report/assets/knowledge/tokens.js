// The scalars of a body with the names of their fields. It works on the text, so that a body that was cut off still
// gives what it has.

const TOKEN = /"((?:[^"\\]|\\.)*)"(\s*:)?|-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?/g;

/** The fields of every message, which say nothing about the workload. */
const ENVELOPE = new Set(['type', 'msg_id', 'in_reply_to']);

/**
 * Returns the numbers and texts of a body, as JSON, whose innermost field is one of these.
 * @param {string} body
 * @param {Set<string>} fields
 */
export function scalarsIn(body, fields) {
  const found = [];
  let field = '';
  for (const [token, name, colon] of body.matchAll(TOKEN)) {
    if (colon) field = name;
    else if (fields.has(field) && !ENVELOPE.has(field)) found.push(token);
  }
  return found;
}

/**
 * Returns whether a body is complete.
 * @param {string} body
 */
export function isWhole(body) {
  return body.endsWith('}');
}
