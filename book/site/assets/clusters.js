// Runs simulations in a worker.

import { by } from '../../../maelstrom/src/report/assets/cluster/dom.js';

/**
 * The nodes, the load and the network of a run.
 * @typedef {{ nodes: number, rate: number, latency_ms: number, seconds: number }} Setting
 */

/** @typedef {{ name: string, aliases: string[], summary: string, setting: Setting }} Step */
/**
 * A request that clients send, with an example.
 * @typedef {{ request: Record<string, unknown>, fields: { name: string, about: string, new: boolean }[] }} Spec
 */

/** @typedef {{ name: string, workload: string, requests: Spec[], steps: Step[] }} Challenge */

/**
 * A request; see `request.rs`.
 * @typedef {Partial<Setting> & { challenge: string, step?: string, seed?: number, commands?: string, added?: string, load_end?: number | null,
 *   faults?: string[], concurrency?: number, availability?: string, options?: Record<string, string>, own?: boolean, brief?: boolean,
 *   network?: 'maelstrom' | 'independent', shrunk?: string }} Question
 */

/** @typedef {{ kind: string, text: string, disproves_solution: boolean }} Warning */

/**
 * A metric as `eddy test` shows it; see `panel.rs`.
 * @typedef {{ name: string, label: string, title: string, heading: string, text: string,
 *   definition: string | null, is_main: boolean }} PanelMetric
 */

/**
 * A response; see `response.rs`.
 * @typedef {object} Answer
 * @property {string} [error]  why there is no answer; nothing else is there then
 * @property {number} [line]  the line of the reader's code that caused the error
 * @property {string} challenge
 * @property {string} step
 * @property {number} seed
 * @property {Setting} setting
 * @property {'valid' | 'invalid' | 'unknown'} verdict
 * @property {string | null} explanation
 * @property {string | null} reason  the main reason for a verdict other than `valid`, in one line
 * @property {{ anomaly: string, headline: string, events: { time: number, text: string }[], wide: string, narrow: string } | null} story
 * @property {{ name: string, value: number }[]} figures
 * @property {PanelMetric[]} panel
 * @property {boolean[]} effects  whether each added command had an effect
 * @property {boolean[]} command_effects  whether each of the scenario's commands had an effect
 * @property {number | null} load_end  the time in microseconds at which the generated load ended
 * @property {number} end  the time in microseconds at which the history ends
 * @property {boolean} aborted
 * @property {boolean[]} unrepaired  whether each fault of `run` was still in force at the end
 * @property {import('../../../maelstrom/src/report/assets/player/load.js').RunData} run
 * @property {string[]} bodies
 * @property {Warning[]} [warnings]  the mistakes of the reader's nodes that the checker does not look for
 * @property {import('./own/log.js').Output} [output]  what the reader's nodes logged
 */

/**
 * How long the worker may be silent while it runs the reader's code, in milliseconds. It reports several times per
 * second, except while the checker runs, which can take a few seconds on a slow phone.
 */
const WATCHDOG_MS = 20_000;

const IS_FILE = location.protocol === 'file:';

const UNRESPONSIVE =
  `The run was stopped because it made no progress for ${WATCHDOG_MS / 1000} seconds. ` +
  'Look for a very slow step, such as a regular expression that backtracks or a loop over a huge array.';

/** The simulator's files did not arrive, or arrived damaged. */
class DownloadError extends Error {}

/**
 * Loads the simulator, and passes it to `start` with the page's description and challenge.
 * @param {(about: any, clusters: Clusters, challenge: Challenge) => unknown} start
 */
export async function openPage(start) {
  try {
    const about = JSON.parse(by('about').textContent ?? '');
    const clusters = new Clusters(document.body.dataset.root ?? '');
    const challenge = (await clusters.catalog()).find(({ name }) => name === about.challenge);
    if (!challenge) throw new Error(`the module has no challenge ${about.challenge}`);
    await start(about, clusters, challenge);
  } catch (error) {
    const reason = error instanceof Error ? error.message : error;
    const isDownload = error instanceof DownloadError;
    const message = isDownload
      ? `The download of the simulator failed (${reason}). ${IS_FILE ? 'The book needs all its files.' : 'Reload the page to try again.'}`
      : `The cluster cannot run in this browser: ${reason}`;
    by('summary').textContent = message;
    by('stage').classList.add('unavailable');
    if (!isDownload) throw error;
  }
}

export class Clusters {
  /** @param {string} root  the relative address of the site's root */
  constructor(root) {
    this.packed = load(root);
    this.script = URL.createObjectURL(new Blob([WORKER], { type: 'text/javascript' }));
    /** The callbacks of unanswered requests, by id. @type {Map<number, (answer: any) => void>} */
    this.waiting = new Map();
    this.asked = 0;
    /** @type {Worker | undefined} */
    this.worker = undefined;
    /** @type {ReturnType<typeof setTimeout> | undefined} */
    this.watchdog = undefined;
  }

  /**
   * Ends the worker and frees its memory. The next request starts a new one.
   * @param {string} reason  the error with which pending requests are answered
   */
  stop(reason) {
    clearTimeout(this.watchdog);
    this.worker?.terminate();
    this.worker = undefined;
    for (const resolve of this.waiting.values()) resolve({ error: reason });
    this.waiting.clear();
  }

  /** @param {ArrayBuffer[]} packed */
  startWorker([unpacker, clusters]) {
    const worker = new Worker(this.script);
    worker.onmessage = ({ data: { id, answer, isRunning } }) => {
      if (worker !== this.worker) return;
      if (isRunning) {
        clearTimeout(this.watchdog);
        this.watchdog = setTimeout(() => this.stop(UNRESPONSIVE), WATCHDOG_MS);
        return;
      }
      this.waiting.get(id)?.(answer);
      this.waiting.delete(id);
      if (this.waiting.size === 0) clearTimeout(this.watchdog);
    };
    worker.onerror = ({ message }) => this.stop(`The simulator crashed: ${message}`);
    worker.postMessage({ packed: { unpacker, clusters } });
    return worker;
  }

  /**
   * Returns the answer to a question.
   * @param {Question} question
   * @param {string} [source]  the program of the nodes, if the question is about own ones
   * @returns {Promise<Answer>}
   */
  ask(question, source) {
    return this.send(JSON.stringify(question), source);
  }

  /**
   * Returns all challenges with their steps.
   * @returns {Promise<Challenge[]>}
   */
  async catalog() {
    const all = await this.send('"catalog"');
    if (all.error) throw all.isDamaged ? new DownloadError(all.error) : new Error(all.error);
    return all;
  }

  /**
   * @param {string} line
   * @param {string} [source]
   */
  async send(line, source) {
    const packed = await this.packed;
    const worker = (this.worker ??= this.startWorker(packed));
    const id = ++this.asked;
    return new Promise((resolve) => {
      this.waiting.set(id, resolve);
      worker.postMessage({ id, line, source });
    });
  }
}

/**
 * Returns the program that unpacks the module, and the module.
 * @param {string} root
 */
function load(root) {
  /** @type {<T>(name: string, get: (address: string) => Promise<T>) => Promise<T>} */
  const download = (name, get) =>
    get(root + name).catch(({ message }) => {
      throw new DownloadError(`${name}: ${message}`);
    });
  return IS_FILE
    ? download('clusters.js', fromScript)
    : Promise.all(['unpack.wasm.gz', 'clusters.wasm.lzma'].map((name) => download(name, fetched)));
}

/** @param {string} address */
async function fetched(address) {
  const response = await fetch(address);
  if (!response.ok) throw new Error(`HTTP status ${response.status}`);
  return response.arrayBuffer();
}

/**
 * A page that is opened from a file may load scripts, and nothing else.
 * @param {string} address
 */
async function fromScript(address) {
  await new Promise((resolve, reject) => {
    const onerror = () => reject(new Error('the file cannot be read'));
    const script = Object.assign(document.createElement('script'), { src: address, onload: resolve, onerror });
    document.head.append(script);
  });
  // @ts-ignore: the script sets it.
  const packed = /** @type {string[]} */ (globalThis.CLUSTERS);
  if (!packed) throw new Error('the file is damaged');
  return packed.map(decodeBase64);
}

/** @param {string} text */
function decodeBase64(text) {
  const binary = atob(text);
  const bytes = new Uint8Array(binary.length);
  // `Uint8Array.from` with a callback would block the page much longer.
  for (let i = 0; i < bytes.length; i++) bytes[i] = binary.charCodeAt(i);
  return bytes.buffer;
}
