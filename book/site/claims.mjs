// Checks the lessons against the compiled simulator: node claims.mjs MODULE.wasm
//
// `claims.rs` writes the lessons to standard input. Each mismatch is printed, and makes the exit code 1.

import { readFileSync } from 'node:fs';
import { json } from 'node:stream/consumers';

import { start } from './assets/program.js';

/** @typedef {import('./assets/lesson.js').About} About */

/** @type {{ lessons: About[], runsScenarios: boolean }} */
const { lessons, runsScenarios } = await json(process.stdin);
const turn = await start(await WebAssembly.compile(readFileSync(process.argv[2])));
/** @param {unknown} request */
const ask = (request) => JSON.parse(turn(JSON.stringify(request)));
/** @type {import('./assets/clusters.js').Challenge[]} */
const catalog = ask('catalog');

for (const lesson of lessons) {
  const unknown = unknownSteps(lesson);
  for (const problem of unknown.length === 0 && runsScenarios ? wrongVerdicts(lesson) : unknown) {
    console.error(`challenges/${lesson.challenge}/lesson.toml: ${problem}`);
    process.exitCode = 1;
  }
}

/** @param {About} lesson */
function unknownSteps({ challenge, steps }) {
  const known = catalog.find(({ name }) => name === challenge)?.steps.map(({ name }) => name);
  if (!known) return ['the catalog in book/src/catalog/challenges.rs has no such challenge'];
  return steps
    .filter(({ name }) => !known.includes(name))
    .map(({ name }) => `step ${name} is not in the book's catalog, which has ${known.join(', ')}`);
}

/** @param {About} lesson */
function* wrongVerdicts({ challenge, runs }) {
  for (const [name, { claim, request }] of Object.entries(runs)) {
    const expectations = [
      { step: claim.step, expected: claim.expect },
      { step: claim.fixedBy, expected: 'valid' },
      ...claim.variants.map(({ step, expect }) => ({ step, expected: expect })),
    ];
    for (const { step, expected } of expectations) {
      if (!step || !expected) continue;
      const { verdict, error } = ask({ ...request, challenge, step, brief: true });
      if (error) yield `run ${name} cannot run with step ${step}: ${error}`;
      else if (verdict !== expected) yield `run ${name} is ${verdict} with step ${step}, but expects ${expected}`;
    }
  }
}
