// Reads the JavaScript node runtime from the starter of `eddy new`, so that the book and the starter share one copy.

import { readFileSync } from 'node:fs';

const STARTER = new URL('../../maelstrom/starters/javascript/node.js', import.meta.url);
const FIRST_LINE = '// The runtime';

/** Returns the source text that follows the reader's code in a complete program. */
export function readRuntime() {
  const starter = readFileSync(STARTER, 'utf8');
  const start = starter.indexOf(FIRST_LINE);
  if (start < 0) throw new Error(`${STARTER} has no line that starts with "${FIRST_LINE}"`);
  return starter.slice(start);
}
