// Drives the system's Firefox through WebDriver BiDi. Playwright can drive only its own build of Firefox.

import { spawn } from 'node:child_process';
import { on, once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { WebSocket } from 'ws';

import { TIMEOUT_MS } from './inside/actions.js';
import { endGroup } from './programs.js';

const PREFERENCES = {
  // The test needs no host name, and Firefox's own services must not use the network.
  'network.dns.disabled': true,
  'network.proxy.type': 0,
  // These save processor time: no autoplay, no spare process, and no optimisation of code that runs only briefly.
  'ui.prefersReducedMotion': 1,
  'javascript.options.wasm_optimizingjit': false,
  'dom.ipc.processPrelaunch.enabled': false,
};

/**
 * Starts a headless Firefox with a new profile, and passes it to `use`.
 * @param {string} program
 * @param {(visit: import('./smoke.js').Visit) => Promise<void>} use
 */
export async function withFirefox(program, use) {
  const profile = mkdtempSync(join(tmpdir(), 'book-firefox-'));
  const lines = Object.entries(PREFERENCES).map(([name, value]) => `user_pref("${name}", ${value});\n`);
  writeFileSync(join(profile, 'user.js'), lines.join(''));
  const options = ['--headless', '--no-remote', '--remote-debugging-port=0', '--profile', profile, 'about:blank'];
  // Firefox gets its own process group, so that its helper processes end with it.
  const firefox = spawn(program, options, {
    env: { ...process.env, HOME: profile },
    detached: true,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let socket;
  try {
    socket = new WebSocket(`${await addressOf(firefox)}/session`);
    await once(socket, 'open', { signal: AbortSignal.timeout(TIMEOUT_MS) });
    await call(socket, 'session.new', { capabilities: {} });
    const { context } = await call(socket, 'browsingContext.create', { type: 'tab' });
    await use(async (url, expression) => {
      await call(socket, 'browsingContext.navigate', { context, url, wait: 'complete' });
      const result = await call(socket, 'script.evaluate', { expression, target: { context }, awaitPromise: true });
      if (result.type !== 'success') throw new Error(result.exceptionDetails.text);
    });
  } finally {
    socket?.terminate();
    await endGroup(firefox);
    rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
  }
}

/**
 * Returns the address that Firefox prints when it is ready.
 * @param {import('node:child_process').ChildProcess} firefox
 */
async function addressOf(firefox) {
  const printed = [];
  for await (const line of createInterface({ input: firefox.stderr, signal: AbortSignal.timeout(TIMEOUT_MS) })) {
    printed.push(line);
    const address = /WebDriver BiDi listening on (\S+)/.exec(line)?.[1];
    if (!address) continue;
    // Firefox would block on a full pipe.
    firefox.stderr.on('data', () => {}).resume();
    return address;
  }
  throw new Error(`Firefox did not start:\n${printed.join('\n')}`);
}

let lastId = 0;

/**
 * Sends a command, and returns its result.
 * @param {WebSocket} socket
 * @param {string} method
 * @param {object} params
 */
async function call(socket, method, params) {
  const id = ++lastId;
  const messages = on(socket, 'message', { close: ['close'], signal: AbortSignal.timeout(3 * TIMEOUT_MS) });
  socket.send(JSON.stringify({ id, method, params }));
  for await (const [data] of messages) {
    const message = JSON.parse(data);
    if (message.id !== id) continue;
    if (message.type === 'error') throw new Error(`${method}: ${message.error}: ${message.message}`);
    return message.result;
  }
  throw new Error(`Firefox closed the connection during ${method}`);
}
