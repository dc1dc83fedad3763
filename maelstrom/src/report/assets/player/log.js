// The lines that nodes wrote to stderr, and their order relative to the messages.

/** @typedef {import('../cluster/recording.js').Message} Message */

/**
 * A line on a node's stderr.
 * @typedef {object} LogLine
 * @property {number} sent  when the node wrote it
 * @property {number} next  the ID of the next message sent, which breaks ties with messages of the same time
 * @property {string} node
 * @property {string} text
 */

/**
 * Returns the log lines that a page holds.
 * @param {[number, number, string, string][]} [lines]
 * @returns {LogLine[]}
 */
export function logOf(lines = []) {
  return lines.map(([sent, next, node, text]) => ({ sent, next, node, text }));
}

/**
 * Returns messages and log lines in the order in which they happened.
 * @param {Message[]} messages
 * @param {LogLine[]} lines
 * @returns {(Message | LogLine)[]}
 */
export function merged(messages, lines) {
  if (!lines.length) return messages;
  /** @type {(Message | LogLine)[]} */
  const entries = [];
  let taken = 0;
  for (const message of messages) {
    while (taken < lines.length && lines[taken].next <= message.id) entries.push(lines[taken++]);
    entries.push(message);
  }
  return entries.concat(lines.slice(taken));
}
