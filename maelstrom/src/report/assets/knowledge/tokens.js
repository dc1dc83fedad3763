// Extracts numbers and strings from a message body. It scans the text instead of parsing it, so it also works on a
// truncated body.

const TOKEN = /"((?:[^"\\]|\\.)*)"(\s*:)?|-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?/g;

/** The protocol's own fields, which never hold the workload's values. */
const ENVELOPE = new Set(['type', 'msg_id', 'in_reply_to']);

/**
 * Returns the numbers and strings in a body, as JSON text, whose nearest preceding field name is in `fields`.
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
 * Returns whether a body looks complete, as opposed to truncated.
 * @param {string} body
 */
export function isWhole(body) {
  return body.endsWith('}');
}
