// The selected message, node, link or operation. It is shown in the details panel and saved in the URL fragment.

import { by, element } from '../cluster/dom.js';
import { writeAddress } from './address.js';
import { hints, linkDetails, messageDetails, nodeDetails, operationDetails } from './details.js';

/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('../cluster/recording.js').Operation} Operation */
/** @typedef {import('./player.js').Player} Player */

/**
 * The selection. At most one property is set.
 * @typedef {{ message?: Message, node?: string, link?: [string, string], operation?: Operation }} Selected
 */

/** The minimum time that a message is on screen, in microseconds of real time. See `VISIBLE_MS` in `traffic.js`. */
const VISIBLE_US = 420e3;

export class Selection {
  /** @param {Player} player */
  constructor(player) {
    this.player = player;
    /** @type {Selected} */
    this.selected = {};
    /** Returns extra elements for the details panel, such as command buttons. @type {(selected: Selected) => Node[]} */
    this.actions = () => [];
  }

  get message() {
    return this.selected.message;
  }

  get node() {
    return this.selected.node;
  }

  /** @param {Selected} selected */
  select(selected) {
    this.selected = selected;
    this.player.scene.changed();
    this.write();
    writeAddress(selected);
  }

  /**
   * Selects a message, and seeks to a time at which it is drawn in flight.
   * @param {Message} message
   */
  goToMessage(message) {
    const { playback, clock, span } = this.player;
    playback.play(false);
    const shown = Math.max(VISIBLE_US * clock.pace, message.ended === Infinity ? 0 : message.ended - message.sent);
    clock.now = message.sent + shown * (message.fate === 'received' ? 0.5 : 0.9);
    span.follow(message.sent);
    this.select({ message });
  }

  /** @param {Operation} operation */
  goToOperation(operation) {
    const { playback, clock, span } = this.player;
    playback.play(false);
    clock.now = operation.completed === Infinity ? operation.invoked : operation.completed;
    span.follow(clock.now);
    this.select({ operation });
  }

  /** Updates the selection for a new run. A selected message is looked up by ID, and an operation is deselected. */
  keep() {
    const { recording } = this.player;
    const { message, operation } = this.selected;
    if (message) this.selected = { message: recording.messages[recording.placeOf(message.id)] };
    else if (operation) this.selected = {};
  }

  /** Updates the details panel. */
  write() {
    const { player } = this;
    const { message, node, link, operation } = this.selected;
    /** @type {(Node | null | undefined | string)[]} */
    const parts = message ? messageDetails(player, message) : node ? nodeDetails(player, node) : link ? linkDetails(player, ...link)
      : operation ? operationDetails(player, operation) : hints();
    parts.splice(1, 0, ...this.actions(this.selected));
    const { value } = player.known;
    const following = value ? element('p', { className: 'following' }, `Following the value ${value}. `,
      element('button', { textContent: 'Show all', onclick: () => player.follow('') })) : null;
    const made = element('div', {}, following, ...parts);
    // Replace the content only if it has changed, to preserve focus and selected text.
    if (by('details').firstElementChild?.innerHTML !== made.innerHTML) by('details').replaceChildren(made);
  }
}
