// The controls for the rate of the requests that the workload generates.

import { by, element } from '../../report/assets/cluster/dom.js';
import { order } from './orders.js';

/** The preset loads, as fractions of the cluster's capacity. @type {[string, number][]} */
const LOADS = [['light', 0.3], ['medium', 0.7], ['heavy', 0.95]];
/** The preset rates, in operations per second. @type {[string, number][]} */
const RATES = [['light', 5], ['medium', 50], ['heavy', 200]];

export class Rate {
  /** @param {boolean} isLoad  whether traffic is set as a fraction of the cluster's capacity */
  constructor(isLoad) {
    const give = (/** @type {number} */ value) => order({ do: 'traffic', rate: value });
    this.rate = element('input', { type: 'number', min: '0', step: 'any', ariaLabel: 'Rate' });
    this.rate.onchange = () => give(Number(this.rate.value));
    const buttons = [/** @type {[string, number]} */ (['none', 0]), ...(isLoad ? LOADS : RATES)].map(([name, value]) =>
      element('button', { type: 'button', onclick: () => give(value) }, name));
    by('traffic').append(element('div', { className: 'row' }, this.rate, isLoad ? 'of the capacity' : 'operations a second'), element('div', { className: 'row' }, ...buttons));
    by('traffic').onsubmit = (event) => event.preventDefault();
  }

  /** @param {number} traffic */
  show(traffic) {
    if (document.activeElement !== this.rate) this.rate.value = `${traffic}`;
  }
}
