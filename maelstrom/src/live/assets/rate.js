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
    /** The cluster's rate when `show` last wrote it into the input. @type {number | undefined} */
    this.shown = undefined;
    this.rate = element('input', { type: 'number', min: '0', step: 'any', required: true, ariaLabel: 'Rate' });
    this.rate.onchange = () => this.rate.reportValidity() && give(this.rate.valueAsNumber);
    const choose = (/** @type {number} */ value) => {
      this.rate.value = `${value}`;
      give(value);
    };
    const buttons = [/** @type {[string, number]} */ (['none', 0]), ...(isLoad ? LOADS : RATES)].map(([name, value]) =>
      element('button', { type: 'button', onclick: () => choose(value) }, name));
    by('traffic').append(element('div', { className: 'row' }, this.rate, isLoad ? 'of the capacity' : 'operations per second'), element('div', { className: 'row' }, ...buttons));
    by('traffic').onsubmit = (event) => event.preventDefault();
  }

  /**
   * Shows the cluster's rate if it has changed. Until then, the input keeps what the user typed, even a refused rate.
   * @param {number} traffic
   */
  show(traffic) {
    if (traffic === this.shown || document.activeElement === this.rate) return;
    this.shown = traffic;
    this.rate.value = `${traffic}`;
  }
}
