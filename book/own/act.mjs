// Plays the nodes of a conversation with `glomers-book` under Node.js: node act.mjs NODE.js
//
// Each input line has the events of one moment, and each output line has what the nodes did. With `--program`, it
// prints the complete program instead, as the Download button saves it. It needs `npm ci --prefix book`.

import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';

import { programOf } from '../site/assets/own/download.js';
import { Nodes } from '../site/assets/own/nodes.js';
import { readRuntime } from './runtime.mjs';

const [file, option] = process.argv.slice(2);
const source = readFileSync(file, 'utf8');

if (option === '--program') {
  process.stdout.write(programOf(source, readRuntime()));
} else {
  const nodes = new Nodes(source, readRuntime());
  process.on('unhandledRejection', (error) => nodes.fail(error));
  for await (const line of createInterface({ input: process.stdin })) {
    process.stdout.write(`${JSON.stringify(await nodes.act(JSON.parse(line)))}\n`);
  }
  const { notes, failures } = nodes.log.output;
  for (const { node, at, text } of notes) console.error(`${node} ${at / 1e6} s: ${text}`);
  for (const { node, at, text, line } of failures) console.error(`${node} ${at / 1e6} s, line ${line}: ${text}`);
}
