// Asks Eddy once per second for the parameters of a simulated cluster, which also shows that Eddy still runs. Eddy
// answers these probes on another thread than the one that simulates, so a long simulation does not delay them.

/**
 * The parameters of the cluster's latest run, and how often they have changed.
 * @typedef {{ revision: number, question: import('../../report/assets/player/steering.js').Question }} Current
 */

/** The time between probes, in milliseconds. */
const INTERVAL = 1000;
/**
 * The number of intervals without a response after which Eddy counts as lost. Counting intervals instead of measuring
 * time keeps a busy page, or a computer that was asleep, from blaming Eddy.
 */
const PATIENCE = 5;

export class Connection {
  constructor() {
    this.isLost = false;
    /** Called when Eddy is lost, and when it answers again. */
    this.onChange = () => {};
    /** Called with the response to each probe. @type {(current: Current) => void} */
    this.onCurrent = () => {};
    this.isProbing = false;
    /** The number of intervals for which the current probe has been waiting. */
    this.waited = 0;
    setInterval(() => this.tick(), INTERVAL);
  }

  tick() {
    if (!this.isProbing) this.probe();
    else if (++this.waited >= PATIENCE) this.setLost(true);
  }

  /** @returns {Promise<Current | undefined>} undefined if Eddy does not answer */
  async probe() {
    this.isProbing = true;
    this.waited = 0;
    const current = await fetch('question', { cache: 'no-store' }).then((response) => response.json()).catch(() => undefined);
    this.isProbing = false;
    this.setLost(!current);
    if (current) this.onCurrent(current);
    return current;
  }

  /** @param {boolean} isLost */
  setLost(isLost) {
    if (isLost === this.isLost) return;
    this.isLost = isLost;
    this.onChange();
  }
}
