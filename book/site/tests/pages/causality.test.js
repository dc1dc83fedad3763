// Checks in every scenario of every lesson that a command changes only what follows it.
//
// The runs go through the page's `runEdited` and the site's module, but without a browser, which would only add time.
// Heavy loads are made lighter, because they would take minutes. With BOOK_FULL_LOAD=1, they are not.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { gunzipSync } from 'node:zlib';

import { recordingOf } from '../../../../maelstrom/src/report/assets/player/load.js';
import { parseCommands, runEdited } from '../../assets/edits.js';
import { run, start } from '../../assets/program.js';
import { SITE, lessons } from './site.js';

/** @typedef {import('../../assets/clusters.js').Question} Question */
/** @typedef {import('../../assets/commands.js').Command} Command */
/** @typedef {import('../../assets/edits.js').EditedAnswer} Answer */

/** The time between the end of the faults and the final reads. */
const RECOVERY_SECONDS = 10;

/** @type {Promise<(line: string) => string> | undefined} */
let simulator;

async function startSimulator() {
  const unpacker = await WebAssembly.compile(gunzipSync(readFileSync(new URL('unpack.wasm.gz', SITE))));
  return start(await WebAssembly.compile(await run(unpacker, readFileSync(new URL('clusters.wasm.lzma', SITE)))));
}

/** @param {unknown} question */
async function ask(question) {
  const answer = JSON.parse((await (simulator ??= startSimulator()))(JSON.stringify(question)));
  assert.equal(answer.error, undefined);
  return answer;
}

/**
 * Returns the requests of a lesson's scenarios by name, each with its own step.
 * @param {string} challenge
 * @returns {[string, Question][]}
 */
function scenariosOf(challenge) {
  const html = readFileSync(new URL(`challenges/${challenge}/index.html`, SITE), 'utf8');
  const { runs } = JSON.parse(/<script id="about"[^>]*>(.*?)<\/script>/s.exec(html)[1]);
  return Object.entries(runs).map(([name, { claim, request }]) => [name, { ...request, challenge, step: claim.step }]);
}

/**
 * Returns a scenario with the same step, commands and faults, but with few generated operations.
 * @param {Question} scenario
 */
function lighter(scenario) {
  const { rate, nodes, seconds, commands, faults, options } = scenario;
  // Commands and faults need their nodes and their time.
  const size = commands || faults.length ? {} : { nodes: Math.min(nodes, 5), seconds: Math.min(seconds ?? 3, 3) };
  // The rate of jobs follows from their duration.
  const slower = 'ms-per-unit' in options ? { options: { ...options, 'ms-per-unit': '200' } } : {};
  return { ...scenario, ...size, ...slower, rate: rate && Math.min(rate, 5) };
}

/**
 * Returns everything that a run has recorded before a time, one line for each event.
 * @param {Answer} answer
 * @param {number} time  in microseconds
 */
function past({ run: data, bodies }, time) {
  const { messages, operations, faults } = recordingOf(data);
  return [
    ...operations.flatMap(({ invoked, completed, client, f, value, outcome }) => {
      // The value of an operation includes its result. How much of a long one is kept depends on the anomalies.
      const end = completed < time ? `${outcome} ${value.slice(0, 60)} at ${completed}` : '';
      return invoked < time ? `${invoked} ${client} ${f} ${end}` : [];
    }),
    ...messages.flatMap(({ sent, ended, from, to, fate }, i) =>
      // How much of a long body is kept depends on the number of messages.
      sent < time ? `${sent} ${from} ${to} ${bodies[i].slice(0, 60)} ${ended < time ? `${fate} at ${ended}` : ''}` : [],
    ),
    ...faults.flatMap(({ from, to, name, place }) =>
      from < time ? `${from} ${name} ${place} ${to < time ? to : ''}` : [],
    ),
    // The states of one millisecond are merged.
    ...(data.states ?? []).flatMap((state) => (state[0] < time - 1000 ? JSON.stringify(state) : [])),
  ];
}

/**
 * @param {Answer} before
 * @param {Answer} after
 * @param {number} at  the time of the change, in seconds
 * @param {string} change
 */
function assertSamePast(before, after, at, change) {
  // An end is recorded as a start and a duration, so it can be rounded down to just before the change.
  const time = Math.min(Math.round(at * 1e6) - 1, recordingOf(before.run).end);
  const [expected, actual] = [past(before, time), past(after, time)];
  const index = [...expected, undefined].findIndex((line, i) => line !== actual[i]);
  assert.equal(actual[index], expected[index], `${change} at ${at} s changes the past`);
}

/**
 * Requires that the load ends when the original's did, and that only the reader's commands follow it until the final
 * reads, which wait for 10 s of quiet.
 * @param {Answer} original
 * @param {Answer} edited
 * @param {Command[]} added
 */
function assertLoadEnds({ load_end: end }, { run: data, load_end, edit }, added) {
  // A load that still has work at that time stops in the next microsecond.
  assert.ok(Math.abs(load_end - end) <= 1, `the load ends at ${load_end} µs instead of ${end} µs`);
  const { operations, faults } = recordingOf(data);
  const finalReadsAt = Math.max(edit.until * 1e6, end) + RECOVERY_SECONDS * 1e6;
  const generated = [...operations.map(({ invoked }) => invoked), ...faults.map(({ from }) => from)]
    .filter((time) => time > end && time < finalReadsAt - 1000)
    .filter((time) => !added.some(({ at }) => Math.abs(at * 1e6 - time) < 1000));
  assert.deepEqual(generated, [], 'the load was extended');
}

/**
 * @param {Question} scenario
 * @param {object} body  a request of the workload
 */
async function checkScenario(scenario, body) {
  const own = parseCommands(scenario.commands);
  const known = ask(scenario);
  const originals = new Map();
  const original = await runEdited(() => known, scenario, own, originals);
  const { seconds, nodes: count } = original.setting;
  const nodes = Array.from({ length: count }, (_, i) => `n${i}`);
  const [early, late, after] = [0.75, seconds - 0.25, seconds + 1.25];

  const isPaused = (node) => own.some((command) => command.do === 'pause' && command.node === node);
  const idle = [early, late, after].map((at) => ({
    at,
    do: isPaused(nodes.at(-1)) ? 'restart' : 'resume',
    node: nodes.at(-1),
  }));
  const breaksNetwork = ({ do: what }) => ['cut', 'lose', 'delay', 'duplicate'].includes(what);
  if (!own.some((command) => breaksNetwork(command) && command.at <= early))
    idle.splice(1, 0, { at: early, do: 'heal' });
  // The scenario's run is known, and any other needs no recording: it must not be the one that the page shows.
  const askAgain = (question) => (isDeepStrictEqual(question, scenario) ? known : ask({ ...question, brief: true }));
  const unchanged = await runEdited(askAgain, scenario, [...own, ...idle], originals);
  assert.deepEqual([...unchanged.edit.ignored.keys()], idle);
  assert.deepEqual({ ...unchanged, edit: unchanged.edit.repairs }, { ...original, edit: original.edit.repairs });

  for (const added of [
    [
      {
        at: early,
        ...(count > 1 ? { do: 'cut', groups: [nodes.slice(0, 1), nodes.slice(1)] } : { do: 'pause', node: 'n0' }),
      },
    ],
    nodes.slice(0, 3).map((node) => ({ at: late, do: 'kill', node })),
    nodes.slice(0, 3).flatMap((node) => [
      { at: after, do: 'request', node, body },
      { at: after, do: 'pause', node },
    ]),
  ]) {
    const [{ at, do: what }] = added;
    const edited = await runEdited(ask, scenario, [...own, ...added], originals);
    assertSamePast(original, edited, at, what);
    assertLoadEnds(original, edited, added);
    const wasCut = at === early && own.some((command) => command.do === 'cut' && command.at <= at);
    assert.ok(
      edited.edit.isEffective || wasCut,
      `${what} at ${at} s has no effect: ${[...edited.edit.ignored.values()]}`,
    );
  }

  if (own.length === 0) return;
  const last = own.toSorted((a, b) => a.at - b.at).at(-1);
  const others = own.filter((command) => command !== last);
  for (const added of [[], [{ ...last, at: last.at + 0.001 }]]) {
    const edited = await runEdited(ask, scenario, [...others, ...added], originals);
    assertSamePast(original, edited, last.at, `${added.length ? 'moving' : 'removing'} ${last.do}`);
    assertLoadEnds(original, edited, added);
  }
}

for (const challenge of lessons()) {
  test(`in every scenario of ${challenge}, a command changes only what follows it`, async (context) => {
    const { requests } = (await ask('catalog')).find(({ name }) => name === challenge);
    for (const [name, scenario] of scenariosOf(challenge)) {
      // The runs never wait, so the test runner could not report otherwise.
      await setImmediate();
      await context.test(name, () =>
        checkScenario(process.env.BOOK_FULL_LOAD ? scenario : lighter(scenario), requests[0].request),
      );
    }
  });
}
