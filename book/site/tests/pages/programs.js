// Finds and ends the browsers and their helper programs.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/**
 * Returns the path of the first of these programs that is on the PATH.
 * @param {string[]} names
 */
export function findProgram(...names) {
  const directories = (process.env.PATH ?? '').split(delimiter);
  return names.flatMap((name) => directories.map((directory) => join(directory, name))).find(existsSync);
}

export function chromiumPath() {
  const path = process.env.EDDY_BROWSER ?? findProgram('chromium', 'chromium-browser', 'google-chrome', 'chrome');
  assert.ok(path, 'Chromium must be on the PATH, or its path in EDDY_BROWSER');
  return path;
}

/**
 * Kills a process that was started with `detached`, and its descendants.
 * @param {import('node:child_process').ChildProcess | undefined} child
 */
export async function endGroup(child) {
  if (!child?.pid || child.exitCode !== null || child.signalCode !== null) return;
  process.kill(-child.pid, 'SIGKILL');
  await once(child, 'exit');
}
