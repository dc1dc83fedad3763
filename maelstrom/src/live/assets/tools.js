// The toolbar of network faults. A command cannot end the faults of a nemesis, so the buttons follow only the commands.

import { by } from '../../report/assets/cluster/dom.js';
import { order } from './orders.js';

/** @typedef {import('./feed.js').Feed} Feed */

/** The commands that affect a share of the messages. Each has a toggle button whose ID is the command's name. */
const TOGGLES = [{ do: 'lose' }, { do: 'delay', up_to_ms: 1000 }, { do: 'duplicate' }];

export class Tools {
  /**
   * @param {Feed} feed
   * @param {{ nodes: string[], resumed: boolean }} setting
   */
  constructor(feed, { nodes, resumed }) {
    this.feed = feed;
    /** A resumed run takes over the cuts of the stored run, for which it has no commands. */
    this.isResumed = resumed;
    const half = nodes.length >> 1;
    by('split').onclick = () => order({ do: 'cut', groups: [nodes.slice(0, half), nodes.slice(half)] });
    by('heal').onclick = () => order({ do: 'heal' });
    for (const command of TOGGLES) by(command.do).onclick = () => order({ ...command, share: this.isOn(command.do) ? 0 : 0.1 });
  }

  get healable() {
    return this.feed.news?.healable ?? [];
  }

  /** @param {string} name  the name of a command */
  isOn(name) {
    return this.healable.some((command) => command.do === name);
  }

  /**
   * Returns whether Heal would end a cut between two nodes, in either direction.
   * @param {string} a
   * @param {string} b
   */
  heals(a, b) {
    return this.isResumed || this.healable.some(({ groups = [], one_way: isOneWay }) => {
      const [first, second] = [a, b].map((node) => groups.findIndex((group) => group.includes(node))).sort((x, y) => x - y);
      return first !== second && (isOneWay ? first === 0 : first >= 0);
    });
  }

  /** @param {import('./feed.js').News} news */
  show({ faults, 'is-over': isOver }) {
    const hasInheritedCut = this.isResumed && faults.some(({ blocked, to }) => blocked && to === null);
    /** @type {HTMLButtonElement} */ (by('heal')).disabled = isOver || (!this.healable.length && !hasInheritedCut);
    for (const { do: name } of TOGGLES) by(name).ariaPressed = String(!isOver && this.isOn(name));
  }
}
