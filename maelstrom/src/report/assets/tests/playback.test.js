import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Playback } from '../player/playback.js';

test('stepping back to a slow message does not move time forward', () => {
  const found = [
    { sent: 100, ended: 900 },
    { sent: 200, ended: 220 },
  ];
  const clock = { now: 210 };
  const selection = {
    message: found[1],
    /** @param {{ sent: number, ended: number }} message */
    goToMessage(message) {
      this.message = message;
      clock.now = (message.sent + message.ended) / 2;
    },
  };
  const player = { filter: { found }, selection, scene: { shows: () => true }, known: { isAside: () => false } };
  Playback.prototype.step.call({ player, clock }, -1);
  assert.equal(selection.message, found[0]);
  assert.equal(clock.now, 210);
});
