// Drives the system's WebKitGTK through WebDriver. Playwright can drive only its own build of WebKit.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

import { TIMEOUT_MS } from './inside/actions.js';
import { endGroup } from './programs.js';

/** These save processor time: there is no GPU or accessibility bus to look for, and no code runs long enough to optimise. */
const ENVIRONMENT = {
  GDK_BACKEND: 'x11',
  JSC_useFTLJIT: '0',
  JSC_useOMGJIT: '0',
  NO_AT_BRIDGE: '1',
  WEBKIT_DISABLE_COMPOSITING_MODE: '1',
  WEBKIT_DISABLE_DMABUF_RENDERER: '1',
};

/**
 * Starts WebKit on a virtual display, and passes it to `use`.
 * @param {(visit: import('./smoke.js').Visit) => Promise<void>} use
 */
export async function withWebKit(use) {
  const home = mkdtempSync(join(tmpdir(), 'book-webkit-'));
  // WebKit then reports that the reader prefers reduced motion, and the cluster does not play by itself.
  mkdirSync(join(home, 'gtk-3.0'));
  writeFileSync(join(home, 'gtk-3.0/settings.ini'), '[Settings]\ngtk-enable-animations=0\n');
  const display = spawn('Xvfb', ['-displayfd', '1', '-nolisten', 'tcp'], { stdio: ['ignore', 'pipe', 'ignore'] });
  let driver;
  try {
    const [number] = await once(display.stdout, 'data', { signal: AbortSignal.timeout(TIMEOUT_MS) });
    const port = await freePort();
    const env = { ...process.env, ...ENVIRONMENT, HOME: home, XDG_CONFIG_HOME: home, DISPLAY: `:${parseInt(number)}` };
    // The driver gets its own process group, so that the browser ends with it.
    driver = spawn('WebKitWebDriver', [`--port=${port}`], { env, detached: true, stdio: 'ignore' });
    await untilListening(driver, port);
    const capabilities = { alwaysMatch: { timeouts: { script: 2 * TIMEOUT_MS } } };
    const { sessionId } = await call(port, '/session', { capabilities });
    await use(async (url, script) => {
      await call(port, `/session/${sessionId}/url`, { url });
      await call(port, `/session/${sessionId}/execute/sync`, { script: `return ${script}`, args: [] });
    });
  } finally {
    await endGroup(driver);
    display.kill();
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** The driver cannot choose a port and report it. */
async function freePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return port;
}

/**
 * @param {import('node:child_process').ChildProcess} driver
 * @param {number} port
 */
async function untilListening(driver, port) {
  const deadline = Date.now() + TIMEOUT_MS;
  while (!(await call(port, '/status').catch(() => undefined))) {
    if (driver.exitCode !== null || Date.now() > deadline) throw new Error(`WebKitWebDriver is not on port ${port}`);
    await sleep(100);
  }
}

/**
 * Sends a WebDriver command, and returns its value.
 * @param {number} port
 * @param {string} path
 * @param {object} [body]
 */
async function call(port, path, body) {
  const method = body ? 'POST' : 'GET';
  const signal = AbortSignal.timeout(3 * TIMEOUT_MS);
  const sent = request({ host: '127.0.0.1', port, path, method, signal, agent: false });
  const [response] = await once(sent.end(body && JSON.stringify(body)), 'response');
  const { value } = await json(response);
  if (response.statusCode !== 200) throw new Error(`${path}: ${value.error}: ${value.message}`);
  return value;
}
