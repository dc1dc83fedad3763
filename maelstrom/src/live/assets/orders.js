// Sends the user's commands to the running cluster.

import { by, write } from '../../report/assets/cluster/dom.js';
import { parseExact } from '../../report/assets/cluster/json.js';

/**
 * Posts JSON to a URL relative to the page, and returns the parsed response. If the request fails, `ok` is false and
 * `answer.error` says why. `isTimeout` means that the request ran, but got no reply.
 * @param {string} address
 * @param {unknown} body
 */
export async function post(address, body) {
  try {
    const response = await fetch(address, { method: 'POST', body: JSON.stringify(body) });
    return { ok: response.ok, isTimeout: response.status === 504, answer: parseExact(await response.text()) };
  } catch {
    return { ok: false, isTimeout: false, answer: { error: 'The cluster does not answer: it has ended.' } };
  }
}

/**
 * Sends a command, and returns whether Eddy executed it. If it fails, the error appears in the selection panel.
 * @param {{ do: string } & Record<string, unknown>} command
 */
export async function order(command) {
  const { ok, answer } = await post('commands', command);
  const problem = by('selected').querySelector('.problem');
  if (problem) write(problem, ok ? '' : answer.error);
  return ok;
}
