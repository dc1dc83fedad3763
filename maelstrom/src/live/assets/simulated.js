// The page of a simulated cluster: the player, with controls for commands and for requests to nodes. Given a seed
// and a list of commands, the server returns the whole run. It keeps the latest ones, and every tab follows them.

import { by, element } from '../../report/assets/cluster/dom.js';
import { stopOf } from '../../report/assets/cluster/spots.js';
import { Player } from '../../report/assets/player/player.js';
import { Steering } from '../../report/assets/player/steering.js';
import { Ask } from './ask.js';
import { Connection } from './connection.js';

/** @typedef {import('../../report/assets/player/steering.js').Answer} Answer */
/** @typedef {import('../../report/assets/player/steering.js').Question} Question */

/** @type {{ requests: import('./ask.js').Spec[], steps: { name: string, summary: string }[] }} */
const setting = JSON.parse(by('setting').textContent ?? '');

const connection = new Connection();
/** The error while Eddy does not answer. */
const LOST = 'connection lost';

/** The revision of the cluster's parameters that this tab shows. */
let revision = 0;

/** The key in `sessionStorage` of the time shown, which survives a reload. The path is unique to the cluster. */
const TIME = `eddy.${location.pathname}`;

function recallTime() {
  try {
    return sessionStorage.getItem(TIME);
  } catch {
    return null;
  }
}

/** @param {number} now */
function rememberTime(now) {
  try {
    sessionStorage.setItem(TIME, String(now));
  } catch {
    // Where storage is blocked, a reload starts from the beginning.
  }
}

/**
 * @param {Question} question
 * @returns {Promise<Answer>}
 */
async function ask(question) {
  if (connection.isLost) return /** @type {Answer} */ ({ error: LOST });
  try {
    const response = await fetch('run', { method: 'POST', body: JSON.stringify({ revision, question }) });
    const body = await response.json();
    revision = body.revision ?? revision;
    return body.answer ?? body;
  } catch {
    connection.setLost(true);
    return /** @type {Answer} */ ({ error: LOST });
  }
}

async function begin() {
  const current = await connection.probe();
  const question = current?.question ?? {};
  revision = current?.revision ?? 0;
  const first = await ask(question);
  if (first.error) {
    const latest = await connection.probe();
    // Another tab has changed the run since the first probe.
    if (latest && latest.revision !== revision) return begin();
    by('details').textContent = first.error;
    return;
  }
  const player = new Player(first.run);
  player.addBodies(first.bodies);
  const steering = new Steering(player, ask, question);
  steering.judge(first);
  const now = recallTime();
  if (now === null) player.playback.play(!player.clock.isStill);
  else player.playback.seek(Number(now));
  addEventListener('pagehide', () => rememberTime(player.clock.now));
  connection.onChange = () => {
    by('lost').hidden = !connection.isLost;
    if (connection.isLost) steering.showError(LOST);
    else steering.compute();
  };
  offerRequests(steering);
  const showStep = chooseSteps(steering);
  connection.onCurrent = async (latest) => {
    if (await follow(steering, latest)) showStep();
  };
  player.start(performance.now());
  document.documentElement.dataset.ready = 'true';
}

/**
 * Switches to the cluster's run if another tab has changed it, and returns whether it did.
 * @param {Steering} steering
 * @param {import('./connection.js').Current} current
 */
async function follow(steering, current) {
  const earlier = revision;
  if (current.revision <= earlier || steering.awaited || steering.settled) return false;
  revision = current.revision;
  const error = await steering.adopt(current.question);
  if (error) revision = earlier;
  return !error;
}

/**
 * Shows the request form. Its list of replies follows the commands, so it never shows a request that was undone.
 * @param {Steering} steering
 */
function offerRequests(steering) {
  const { recording, clock } = steering.player;
  const nodes = recording.named('node');
  /** The bodies in the order in which the user sent them, which may differ from the run's. @type {unknown[]} */
  const bodies = [];
  const form = new Ask({
    nodes,
    requests: setting.requests,
    running: () => nodes.filter((node) => !stopOf(node, recording.faultsAt(clock.now))),
    exchanges: () => steering.exchanges().toSorted((a, b) => bodies.indexOf(a.body) - bodies.indexOf(b.body)),
    send: (node, body) => {
      bodies.push(body);
      return steering.give({ do: 'request', node, body });
    },
  });
  steering.onChange = () => form.show();
  by('asks').hidden = false;
}

/**
 * Adds a menu for switching to another step of the same challenge. Returns a function that updates the menu.
 * @param {Steering} steering
 */
function chooseSteps(steering) {
  if (setting.steps.length < 2) return () => {};
  const steps = element('select', { ariaLabel: 'Program' }, ...setting.steps.map(({ name, summary }) => element('option', { value: name, title: summary }, name)));
  const showStep = () => (steps.value = String(steering.question.step ?? setting.steps[setting.steps.length - 1].name));
  showStep();
  steps.onchange = async () => {
    steering.question = { ...steering.question, step: steps.value };
    await steering.compute();
    showStep();
  };
  by('steer').prepend(steps);
  return showStep;
}

begin();
