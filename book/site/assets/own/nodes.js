// Runs the reader's code as the nodes of a simulation.

import { format } from 'node-inspect-extracted';

import { globalsOf } from './globals.js';
import { Guard } from './guard.js';
import { GUARD, LINE, instrument } from './instrument.js';
import { Log } from './log.js';
import { isStandalone, parseProgram } from './syntax.js';
import { Timers } from './timers.js';

/**
 * The events of one moment; see `EventBatch` in `remote_host.rs`.
 * @typedef {{ at: number, nodes: [number, NodeEvent][] }} EventBatch
 * @typedef {'kill' | 'pause' | 'resume' | { start: number } | { line: string } | { clock: number }} NodeEvent
 */
/**
 * What the nodes did in response; see `NodeOutput` in `remote_host.rs`.
 * @typedef {{ lines: [number, string][], log: [number, string][], ended: [number, string][], wake: number | null }} NodeOutput
 */

/** The characters of `state` lines that a run records. Later states are not shown. */
const STATE_LENGTH_MAX = 30_000_000;

export class Nodes {
  /**
   * @param {string} source  the reader's code
   * @param {string} runtime  the code that calls `handle` and provides `cx`
   * @throws {SyntaxError}
   */
  constructor(source, runtime) {
    const tree = parseProgram(source);
    const code = instrument(source, tree).replace(/^#!/, '//');
    const body = isStandalone(tree) ? code : `'use strict';${code}\n;${runtime}`;
    // `with` gives each node its own globals, which the reader's declarations may shadow, as in Node.js.
    this.compile = new Function('globals', `with (globals) return function (${GUARD}) {${body}\n}`);
    this.guard = new Guard();
    this.timers = new Timers();
    this.log = new Log();
    /** @type {OwnNode[]} */
    this.nodes = [];
    this.starts = 0;
    this.stateLength = 0;
    /** The time since the cluster started, in microseconds. */
    this.now = 0;
    /** @type {NodeOutput} */
    this.acted = { lines: [], log: [], ended: [], wake: null };
  }

  /**
   * Delivers the events of a moment, fires the timers that are due, and returns what the nodes did.
   * @param {EventBatch} happening
   * @returns {Promise<NodeOutput>}
   * @throws {import('./guard.js').LimitError}
   */
  async act({ at, nodes }) {
    this.now = at;
    this.guard.beginRound(at);
    this.acted = { lines: [], log: [], ended: [], wake: null };
    for (const [index, event] of nodes) this.happen(index, event);
    for (let timer = this.timers.first; timer && timer.due <= at; timer = this.timers.first) {
      this.timers.take();
      this.guard.timerFired();
      timer.run();
    }
    await settled();
    if (this.guard.exceeded) throw this.guard.exceeded;
    this.acted.wake = this.timers.first?.due ?? null;
    return this.acted;
  }

  /**
   * @param {number} index
   * @param {NodeEvent} event
   */
  happen(index, event) {
    const node = this.nodes[index];
    if (event === 'kill') node.isEnded = true;
    else if (event === 'pause') node.held ??= [];
    else if (event === 'resume') node.resume();
    else if ('clock' in event) node.offset = event.clock;
    else if ('line' in event) node.run(() => node.receive(event.line));
    else {
      const started = new OwnNode(this, index, event.start);
      started.offset = node?.offset ?? 0;
      this.nodes[index] = started;
      started.run(() => started.start());
    }
  }

  /**
   * Records an error.
   * @param {unknown} error
   * @param {string} [node]  unknown for a rejected promise that nothing awaits
   */
  fail(error, node = '') {
    if (this.guard.exceeded) return;
    const isError = error instanceof Error;
    const line = isError ? this.guard.lineOf(error) : undefined;
    this.log.fail({ node, at: this.now, text: isError ? `${error}` : format(error), line });
  }
}

/** One life of a node, from its start until it is killed or crashes. */
export class OwnNode {
  /**
   * @param {Nodes} world
   * @param {number} index
   * @param {number} seed
   */
  constructor(world, index, seed) {
    this.world = world;
    this.index = index;
    this.name = `n${index}`;
    this.pid = 1000 + world.starts++;
    this.startedAt = world.now;
    this.random = randomFrom(seed);
    this.isEnded = false;
    /** The actions that wait while the node is paused. @type {(() => void)[] | null} */
    this.held = null;
    /** The error of its wall clock, in milliseconds. */
    this.offset = 0;
    /** @type {(line: string) => void} */
    this.receive = () => {};
  }

  /** Runs the top level of the program. */
  start() {
    const { guard } = this.world;
    const globals = Object.defineProperty(globalsOf(this), LINE, { value: 1, writable: true });
    try {
      this.world.compile(globals)(guard);
    } catch (error) {
      throw guard.locate(error, globals[LINE]);
    }
  }

  /** @param {() => void} action */
  run(action) {
    if (this.isEnded) return;
    if (this.held) {
      this.held.push(action);
      return;
    }
    try {
      action();
    } catch (error) {
      this.end(error);
    }
  }

  resume() {
    const held = this.held ?? [];
    this.held = null;
    for (const action of held) this.run(action);
  }

  /**
   * Ends the node, as an uncaught error ends a process.
   * @param {unknown} error
   */
  end(error) {
    if (this.isEnded) return;
    this.isEnded = true;
    this.world.fail(error, this.name);
    const reason = error instanceof Error ? error : format(error);
    this.world.acted.ended.push([this.index, `${this.name} crashed: ${reason}`]);
  }

  /**
   * Starts a timer.
   * @param {number} ms
   * @param {() => void} action
   */
  after(ms, action) {
    const { guard, timers, now } = this.world;
    guard.timerSet(timers.pending + 1);
    // As in Node.js, a delay that does not fit in 32 bits is one millisecond.
    const delay = ms < 2 ** 31 ? ms : 1;
    return timers.set(now + Math.round(delay * 1000), () => this.run(action));
  }

  /** @param {string} text  for standard output, with one message per line */
  write(text) {
    if (this.isEnded) return;
    for (const line of text.split('\n').filter(Boolean)) {
      this.world.guard.message(line);
      this.world.acted.lines.push([this.index, line]);
    }
  }

  /** @param {unknown[]} values  the arguments of `console.error` */
  log(values) {
    const { world } = this;
    const [first] = values;
    const state = typeof first === 'string' && first.startsWith('state') ? format(...values) : '';
    if (state.startsWith('state {"')) {
      world.stateLength += state.length;
      if (world.stateLength <= STATE_LENGTH_MAX) world.acted.log.push([this.index, state]);
      return;
    }
    const error = values.find((value) => value instanceof Error);
    if (error) world.fail(error, this.name);
    if (!world.guard.exceeded) world.log.print(this.name, world.now, values);
  }
}

/** Returns random numbers from 0 to 1 that follow from a seed (SplitMix32). @param {number} seed */
function randomFrom(seed) {
  let state = (seed ^ (seed / 2 ** 32)) >>> 0;
  return () => {
    state = (state + 0x9e3779b9) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 16), 0x21f0aaad);
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97);
    return ((mixed ^ (mixed >>> 15)) >>> 0) / 2 ** 32;
  };
}

/** Resolves once all pending promise callbacks have run. */
const settled = (() => {
  // Node.js has it, and browsers do not.
  const { setImmediate } = /** @type {any} */ (globalThis);
  if (setImmediate) return () => new Promise((resolve) => setImmediate(resolve));
  const { port1, port2 } = new MessageChannel();
  /** @type {(() => void)[]} */
  const waiting = [];
  port1.onmessage = () => waiting.shift()?.();
  return () =>
    new Promise((/** @type {(value?: unknown) => void} */ resolve) => {
      waiting.push(resolve);
      port2.postMessage(null);
    });
})();
