// Checks the controls of the cluster, which lessons and "write your own" pages share.

import { all, check, checkText, choose, click, frame, isVisible, one, pressKey, until } from './actions.js';
import { checkPlayback, now, seek } from './playback.js';

/** Waits until the page shows the run that the last actions started. @typedef {() => Promise<void>} Settle */

/** @param {Settle} settle */
export async function checkStage(settle) {
  await checkPlayback();
  await checkNodes();
  await checkFaults(settle);
}

/** Checks the buttons beside the explanation of a failure, if there is one. */
export async function checkStory() {
  const button = all('#story button').findLast(isVisible);
  if (!button) return;
  click(button);
  await frame();
  const promised = parseFloat(button.textContent) * 1e6;
  check(Math.abs(now() - promised) <= 1000, `"${button.textContent}" goes to ${now()} µs`);
}

async function checkNodes() {
  const node = all('#cluster .spot.node').at(-1);
  pressKey(node, 'Enter');
  await frame();
  check(node.classList.contains('selected'), 'the node is not highlighted');
  check(one('#node').value === node.dataset.node, 'the node is not chosen for commands');
}

/**
 * Gives all commands, in three groups because each group costs a run.
 * @param {Settle} settle
 */
async function checkFaults(settle) {
  const remove = () => click('#commands button');
  while (all('#commands li').length) remove();
  const node = choose('#node', 0);
  const canPartition = all('#node option').length > 1;
  // Some official tests add random partitions.
  const hasOwnPartitions = one('#summary').textContent.includes('partition faults');
  /** @param {string[]} commands */
  const give = async (commands) => {
    for (const command of commands) click(`[data-do=${command}]`);
    await settle();
    await seek('ArrowRight');
  };
  /** @type {(state: string, isPartitioned: boolean) => void} */
  const checkPicture = (state, isPartitioned) => {
    const { classList } = one(`#cluster [data-node=${node}]`);
    const shown = ['paused', 'killed'].find((name) => classList.contains(name)) ?? 'running';
    check(shown === state, `${node} is ${shown} instead of ${state} at ${now()} µs: ${one('#commands').textContent}`);
    const hasWall = all('#cluster .wall').length > 0;
    check(hasWall === isPartitioned || (hasWall && hasOwnPartitions), `a partition should be shown: ${isPartitioned}`);
  };

  await seek('Home');
  await seek('ArrowRight');
  const sentAt = now();
  const types = all('#request option').map((_, i) => {
    const type = choose('#request', i);
    click('[data-do=request]');
    return type;
  });
  await seek('PageUp');
  await give(canPartition ? ['pause', 'cut'] : ['pause']);
  checkPicture('paused', canPartition);
  await checkRequests(types, node, sentAt);

  await give(canPartition ? ['resume', 'heal', 'kill'] : ['resume', 'kill']);
  checkPicture('killed', false);

  click('[data-do=restart]');
  const restartedAt = parseFloat(one('#marks button:last-of-type').title);
  pressKey('#marks button:last-of-type', 'ArrowRight');
  checkText('#commands li:last-child', `restart ${node}`);
  const moved = parseFloat(one('#marks button:last-of-type').title) - restartedAt;
  check(Math.abs(moved - 0.1) < 0.002, `the arrow key moved the command by ${moved} s`);
  remove();
  await settle();
  await seek('PageUp');
  // A node that was not resumed would be paused now.
  checkPicture('running', false);
  await checkStory();
}

/**
 * Requires that each request is listed, and that the run has an operation at its time. Some requests, such as Kafka's
 * `poll`, reach the node without becoming an operation.
 * @param {string[]} types
 * @param {string} node
 * @param {number} sentAt  in microseconds
 */
async function checkRequests(types, node, sentAt) {
  for (const type of types) checkText('#commands', new RegExp(`${type} [^✕]*to ${node}`));
  one('#events ol').replaceChildren();
  one('#events').open = true;
  await until(() => all('#events li').length, 'the events are listed');
  const operations = all('#events li').filter(({ textContent }) => {
    return Math.abs(parseFloat(textContent) * 1e6 - sentAt) <= 2000 && / s +(c\d+|a client):/.test(textContent);
  });
  check(operations.length > 0, `${types} were sent, but the run has no operation at that time`);
  one('#events').open = false;
}
