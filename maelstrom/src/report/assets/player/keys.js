// The player's keyboard shortcuts.

import { by } from '../cluster/dom.js';
import { PACES } from './clock.js';

/** @typedef {import('./player.js').Player} Player */

/** @param {Player} player */
export function listenToKeys(player) {
  const { span, clock, playback } = player;
  /** @type {Record<string, () => void>} */
  const actions = {
    ' ': () => playback.play(!clock.isPlaying),
    ArrowLeft: () => playback.step(-1),
    ArrowRight: () => playback.step(1),
    p: () => playback.jump(-1),
    n: () => playback.jump(1),
    ',': () => playback.setPace(PACES.indexOf(clock.pace) + 1),
    '.': () => playback.setPace(PACES.indexOf(clock.pace) - 1),
    '+': () => span.zoom(0.5, clock.now),
    '=': () => span.zoom(0.5, clock.now),
    '-': () => span.zoom(2, clock.now),
    0: () => span.showAll(),
    v: () => player.scene.toggleView(),
    '/': () => by('text').focus(),
    Escape: () => player.clear(),
  };
  document.addEventListener('keydown', (event) => {
    const target = /** @type {HTMLElement} */ (event.target);
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const isTyping = target.closest('input, select') !== null;
    if (isTyping && event.key !== 'Escape') return;
    // Let the space key activate a focused button or link.
    if (event.key === ' ' && target.closest('button, a')) return;
    const action = actions[event.key.length === 1 ? event.key.toLowerCase() : event.key];
    if (!action) return;
    event.preventDefault();
    if (isTyping) target.blur();
    action();
  });
}
