// The live page's clock: the run's time, the speed controls, and the button that steps to the next message.

import { by, write } from '../../report/assets/cluster/dom.js';
import { order } from './orders.js';

/** @typedef {import('./feed.js').News} News */

const CLOCKS = 'Time is that of the network and the clients. Nodes have their own clocks.';
const SLOW = 'The clocks of nodes run on: at this pace nodes with timeouts elect and repeat all the time. Only simulated clusters, as “eddy live raft”, slow nodes down, too.';

export class Clock {
  constructor() {
    /** @type {HTMLInputElement[]} */
    this.paces = [...by('clock').querySelectorAll('input')];
    for (const input of this.paces) input.onchange = () => order({ do: 'pace', pace: Number(input.value) });
    by('step').onclick = () => order({ do: 'step' });
    by('clock').onsubmit = (event) => event.preventDefault();
  }

  /** @param {News} news */
  show({ time, pace, 'is-over': isOver }) {
    write(by('time'), `${time.toFixed(pace < 1 ? 3 : 1)} s`);
    for (const input of this.paces) input.checked = Number(input.value) === pace;
    /** @type {HTMLButtonElement} */ (by('step')).disabled = pace !== 0;
    const isSlow = pace < 1 && !isOver;
    by('clocks').className = isSlow ? 'slow' : 'quiet';
    write(by('clocks'), isSlow ? SLOW : CLOCKS);
    if (isOver) for (const button of document.querySelectorAll('button')) button.disabled = true;
  }
}
