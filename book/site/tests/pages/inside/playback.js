// Checks the timeline and playback.

import { check, checkText, choose, click, frame, one, pressKey, until } from './actions.js';

/** Returns the time that the cluster shows, in microseconds. */
export function now() {
  return Number(one('#bar').getAttribute('aria-valuenow'));
}

/**
 * Moves through time with a key of the timeline.
 * @param {string} key
 */
export async function seek(key) {
  pressKey('#bar', key);
  await frame();
}

export async function checkPlayback() {
  await seek('Home');
  checkText('#now', /^0\.00 s$/);
  // With reduced motion, playback goes from message to message at any speed. Another test checks the speeds.
  choose('#pace', 0);
  click('#play');
  check(one('#play').ariaLabel === 'Pause', 'Play does not turn into Pause');
  await until(() => now() > 0, 'playback advances');
  if (one('#play').ariaLabel === 'Pause') click('#play');
  check(one('#play').ariaLabel === 'Play', 'Pause does not turn into Play');
}

/**
 * Plays a paused cluster for some frames, and returns the simulated time that has passed, in microseconds.
 * @param {number} count
 */
export async function playForFrames(count) {
  await seek('Home');
  await seek('PageUp');
  const start = now();
  click('#play');
  for (let i = 0; i < count || now() === start; i++) await frame();
  click('#play');
  return now() - start;
}

/** Waits until a frame passes in which the page requests no other. */
export async function untilFramesEnd() {
  const request = requestAnimationFrame.bind(globalThis);
  let isRequested = true;
  globalThis.requestAnimationFrame = (callback) => {
    isRequested = true;
    return request(callback);
  };
  let hasEnded = false;
  const watch = () => {
    hasEnded = !isRequested;
    isRequested = false;
    if (!hasEnded) request(watch);
  };
  request(watch);
  await until(() => hasEnded, 'the page stops drawing');
}
