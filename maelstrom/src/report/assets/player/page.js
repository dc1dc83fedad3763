// The entry point of a recorded run's page. It decompresses the embedded run and starts the player.

import { by } from '../cluster/dom.js';
import { Player } from './player.js';
import { unpack } from './unpack.js';

try {
  const player = new Player(JSON.parse(await unpack('data')));
  player.start(performance.now());
  document.documentElement.dataset.ready = 'picture';
  performance.mark('picture');
  player.addBodies((await unpack('bodies')).split('\n'));
  document.documentElement.dataset.ready = 'true';
  performance.mark('ready');
} catch (error) {
  by('details').textContent = `The messages cannot be shown: ${error instanceof Error ? error.message : error}`;
  throw error;
}
