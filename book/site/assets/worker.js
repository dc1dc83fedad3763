// The worker that runs the clusters, so that the page never waits. It receives the module first, and then questions. Where a
// question comes with a program, that is what the nodes run.

import { LimitError } from './own/guard.js';
import { Nodes } from './own/nodes.js';
import { run, start } from './program.js';

/** The module, and the program that unpacks it. @typedef {{ unpacker: ArrayBuffer, clusters: ArrayBuffer }} Packed */
/** @typedef {{ packed?: Packed, id: number, line: string, source?: string }} Request */

/** The time between two signs of life for the page's watchdog, in milliseconds. */
const HEARTBEAT_MS = 250;

/** The bytes with which every WebAssembly module begins. */
const WASM_MAGIC = '\0asm';

/** A file of the simulator is not what the site holds. */
class DamagedError extends Error {}

/** @type {Promise<WebAssembly.Module>} */
let program;
/** What answers a line. @type {((line: string) => string) | undefined} */
let ask;
/** The nodes that run in this page. @type {Nodes | undefined} */
let nodes;
/** The last request: a newer one ends a run that is under way. */
let latest = 0;

globalThis.addEventListener('unhandledrejection', (event) => {
  event.preventDefault();
  nodes?.fail(event.reason);
});

// A callback of `queueMicrotask` throws outside of any call that the simulator makes.
globalThis.addEventListener('error', (event) => {
  event.preventDefault();
  nodes?.fail(event.error);
});

/** @param {MessageEvent<Request>} event */
globalThis.onmessage = async ({ data }) => {
  if (data.packed) {
    program = unpack(data.packed);
    return;
  }
  latest = data.id;
  const answer = await answerTo(data).catch((error) => {
    // The module may have stopped in the middle of something.
    ask = undefined;
    const line = error instanceof LimitError ? error.line : undefined;
    const isDamaged = error instanceof DamagedError;
    return { error: error instanceof Error ? error.message : `${error}`, line, isDamaged, output: nodes?.log.output };
  });
  postMessage({ id: data.id, answer });
};

/** @param {Packed} packed */
async function unpack({ unpacker, clusters }) {
  // WebKit cannot read a Blob in a worker of a file:// page.
  const stream = /** @type {ReadableStream} */ (new Response(unpacker).body);
  // Some servers unpack gzip themselves.
  const isPacked = new Uint8Array(unpacker, 0, 2)[0] === 0x1f;
  const code = new Response(isPacked ? stream.pipeThrough(new DecompressionStream('gzip')) : stream);
  const first = await compile(code.arrayBuffer().then((buffer) => new Uint8Array(buffer)));
  return compile(run(first, new Uint8Array(clusters)));
}

/**
 * Compiles an unpacked module. An error of the unpacking is the download's, and one of the compiler is the browser's.
 * @param {Promise<Uint8Array<ArrayBuffer>>} unpacking
 */
async function compile(unpacking) {
  const bytes = await unpacking.catch(() => new Uint8Array());
  const start = new TextDecoder().decode(bytes.subarray(0, WASM_MAGIC.length));
  if (start !== WASM_MAGIC) throw new DamagedError('a file is incomplete or damaged');
  return WebAssembly.compile(bytes);
}

/** @param {Request} request */
async function answerTo({ id, line, source }) {
  nodes = undefined;
  ask ??= await start(await program);
  if (source === undefined) return JSON.parse(ask(line));
  const own = (nodes = new Nodes(source, RUNTIME));
  let answer = JSON.parse(ask(line));
  let reportedAt = -Infinity;
  while (answer.nodes) {
    if (performance.now() - reportedAt > HEARTBEAT_MS) {
      reportedAt = performance.now();
      postMessage({ isRunning: true });
    }
    const acted = await own.act(answer);
    if (id !== latest) return { error: 'another run began' };
    answer = JSON.parse(ask(JSON.stringify(acted)));
  }
  return { ...answer, output: own.log.output };
}
