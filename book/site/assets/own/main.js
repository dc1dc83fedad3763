// The entry point of the "write your own" pages.

import { by } from '../../../../maelstrom/src/report/assets/cluster/dom.js';
import { openPage } from '../clusters.js';
import { Editor } from './editor.js';
import { Workshop } from './workshop.js';

/** @type {import('./workshop.js').About} */
const about = JSON.parse(by('about').textContent ?? '');

// The editor and the hints work while the simulator is still loading.
const editor = new Editor(about.challenge, about.start);
document.getElementById('hint')?.addEventListener('click', () => {
  const [next, ...rest] = document.querySelectorAll('.hint[hidden]');
  next.removeAttribute('hidden');
  by('hint').hidden = rest.length === 0;
});

openPage((_, clusters, challenge) => new Workshop(about, editor, clusters, challenge));
