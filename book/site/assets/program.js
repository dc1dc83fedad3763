// Runs a compiled program that answers the lines of its input: a WASI command, which is asked again and again through its
// function `turn`. It needs no browser, so a test runs the same file in Node.js.

/** The error numbers of WASI that a program without files meets. */
const BAD_DESCRIPTOR = 8;
const NOT_SUPPORTED = 52;
/** What `pthread_create` returns where there are no threads. */
const NO_THREADS = 6;

/**
 * Runs a program on an input, and returns its output.
 * @param {WebAssembly.Module} program
 * @param {Uint8Array} input
 */
export async function run(program, input) {
  return (await open(program))('_start', input);
}

/**
 * Starts a program, and returns what answers a line.
 * @param {WebAssembly.Module} program
 * @returns {Promise<(line: string) => string>}
 */
export async function start(program) {
  const call = await open(program);
  call('_start', new Uint8Array());
  return (line) => new TextDecoder().decode(call('turn', new TextEncoder().encode(`${line}\n`)));
}

/**
 * Loads a program, and returns what calls one of its functions with an input.
 * @param {WebAssembly.Module} program
 */
async function open(program) {
  /** @type {Uint8Array} */
  let given = new Uint8Array();
  /** @type {Record<1 | 2, Uint8Array[]>} */
  const written = { 1: [], 2: [] };
  let place = 0;
  /** @type {WebAssembly.Memory} */
  let memory;
  const view = () => new DataView(memory.buffer);
  const bytes = (/** @type {number} */ from, /** @type {number} */ length) => new Uint8Array(memory.buffer, from, length);
  const set = (/** @type {number} */ to, /** @type {number} */ value) => (view().setUint32(to, value, true), 0);
  // Buffers come as a list of addresses and lengths.
  const buffers = (/** @type {number} */ list, /** @type {number} */ count) => Array.from({ length: count }, (_, i) =>
    bytes(view().getUint32(list + 8 * i, true), view().getUint32(list + 8 * i + 4, true)));
  /** @type {Record<string, Function>} */
  const wasi = {
    environ_sizes_get: (/** @type {number} */ count, /** @type {number} */ size) => set(count, 0) || set(size, 0),
    environ_get: () => 0,
    clock_time_get: (/** @type {number} */ _clock, /** @type {bigint} */ _precision, /** @type {number} */ to) =>
      (view().setBigUint64(to, BigInt(Math.round(performance.now() * 1e6)), true), 0),
    random_get: (/** @type {number} */ to, /** @type {number} */ length) => (crypto.getRandomValues(bytes(to, length)), 0),
    fd_read(/** @type {number} */ _file, /** @type {number} */ list, /** @type {number} */ count, /** @type {number} */ read) {
      const start = place;
      for (const buffer of buffers(list, count)) {
        const part = given.subarray(place, place + buffer.length);
        buffer.set(part);
        place += part.length;
      }
      return set(read, place - start);
    },
    fd_write(/** @type {1 | 2} */ file, /** @type {number} */ list, /** @type {number} */ count, /** @type {number} */ length) {
      const parts = buffers(list, count).map((buffer) => buffer.slice());
      written[file].push(...parts);
      return set(length, parts.reduce((sum, part) => sum + part.length, 0));
    },
    fd_filestat_get: (/** @type {number} */ _file, /** @type {number} */ to) => (bytes(to, 64).fill(0), 0),
    fd_prestat_get: () => BAD_DESCRIPTOR,
    sched_yield: () => 0,
    proc_exit(/** @type {number} */ code) {
      throw new Error(`the program ended with code ${code}`);
    },
  };
  /** @type {Record<string, any>} */
  const all = {};
  for (const { module, name } of WebAssembly.Module.imports(program)) {
    const missing = module === 'env' ? () => (name === 'pthread_create' ? NO_THREADS : 0) : () => NOT_SUPPORTED;
    all[module] = { ...all[module], [name]: (module === 'wasi_snapshot_preview1' && wasi[name]) || missing };
  }
  const { exports } = await WebAssembly.instantiate(program, all);
  memory = /** @type {WebAssembly.Memory} */ (exports.memory);
  return (/** @type {string} */ name, /** @type {Uint8Array} */ input) => {
    [given, place, written[1], written[2]] = [input, 0, [], []];
    try {
      /** @type {() => void} */ (exports[name])();
    } catch (error) {
      throw new Error(new TextDecoder().decode(joined(written[2])).trim() || `${error}`);
    }
    return joined(written[1]);
  };
}

/** @param {Uint8Array[]} parts */
function joined(parts) {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let place = 0;
  for (const part of parts) {
    whole.set(part, place);
    place += part.length;
  }
  return whole;
}
