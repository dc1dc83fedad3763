// Draws the player's views for the current time: the cluster or the space-time diagram, the time bar, the state table
// and the message list.

import { Board } from '../cluster/board.js';
import { Cluster } from '../cluster/cluster.js';
import { by } from '../cluster/dom.js';
import { Lanes } from './lanes.js';
import { Legend } from './legend.js';
import { MessageList } from './messages.js';
import { notes } from './notes.js';
import { TimeBar } from './timebar.js';
import { seconds } from './units.js';

/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('./player.js').Player} Player */

/** The time between text updates during playback, in milliseconds. */
const TEXTS_MS = 200;

export class Scene {
  /** @param {Player} player */
  constructor(player) {
    this.player = player;
    const { recording, span, selection, playback } = player;
    /** Whether the diagram is up to date with the clock. */
    this.isDrawn = false;
    /** The timestamp of the last text update. */
    this.textsAt = 0;
    const choose = {
      onMessage: (/** @type {Message} */ message) => selection.select({ message }),
      onNode: (/** @type {string} */ node) => selection.select({ node }),
    };
    this.bar = new TimeBar(recording, span, (time) => playback.seek(time));
    this.cluster = new Cluster(by('cluster'), recording, {
      ...choose,
      onLink: (a, b) => selection.select({ link: [a, b] }),
      onNothing: () => selection.select({}),
      onResize: () => (this.isDrawn = false),
    });
    this.board = new Board(by('states'), recording, choose.onNode);
    this.lanes = new Lanes(recording, span, { ...choose, onOperation: (operation) => selection.select({ operation }) });
    this.list = new MessageList((message) => selection.goToMessage(message), (line) => {
      playback.seek(line.sent);
      selection.select({ node: line.node });
    });
    this.legend = new Legend(recording, () => player.redraw());
    by('view').onclick = () => this.toggleView();
  }

  toggleView() {
    const isOverTime = by('lanes').hidden;
    by('lanes').hidden = !isOverTime;
    by('cluster').hidden = isOverTime;
    by('view').textContent = isOverTime ? 'Show the cluster' : 'Show over time';
    this.player.redraw();
  }

  /** Makes the next frame redraw both the diagram and the text. */
  changed() {
    this.isDrawn = false;
    this.textsAt = 0;
  }

  /** Redraws everything. Call this when anything other than the current time has changed. */
  redraw() {
    this.bar.messages = this.player.filter.found;
    this.bar.redraw();
    this.changed();
  }

  /** @param {Message} message */
  shows(message) {
    return !this.legend.hidden.has(this.player.recording.nameOf(message).kind) && (this.player.filter.shows?.(message) ?? true);
  }

  /**
   * Draws one frame, unless the page is already up to date.
   * @param {number} at  the frame's timestamp, in milliseconds
   */
  frame(at) {
    const { clock, known, span, selection } = this.player;
    if (known.learn(clock.isPlaying)) this.changed();
    if (this.isDrawn) return;
    span.follow(clock.now);
    const isTimeForTexts = at - this.textsAt > TEXTS_MS;
    if (isTimeForTexts) known.show(clock.now);
    if (by('cluster').hidden) this.drawLanes();
    else this.drawCluster();
    this.bar.show(clock.now);
    by('now').textContent = seconds(clock.now);
    if (!isTimeForTexts) return;
    this.textsAt = at;
    this.board.show(clock.now);
    this.legend.draw();
    this.list.show(this.player.filter.listed, clock.now, selection.message ?? null);
    if (selection.node) selection.write();
    const { stride } = this.cluster;
    by('stride').textContent = stride > 1 ? `1 dot = ${stride} messages` : '';
  }

  drawCluster() {
    const { clock, known, selection, recording, wrong } = this.player;
    this.isDrawn = !this.cluster.show({
      now: clock.now, pace: clock.pace, isStill: clock.isStill, node: selection.node, message: selection.message, knowledge: known.nodes,
      notes: notes({ recording, clock, wrong, learner: known.learner, value: known.value }),
      shows: (message) => this.shows(message), isAside: (message) => known.isAside(message), label: (message) => known.learner.labelOf(message),
    });
  }

  drawLanes() {
    const { clock, known, selection, filter, wrong } = this.player;
    this.isDrawn = true;
    this.lanes.show({
      now: clock.now, messages: filter.found.filter((message) => this.shows(message)), message: selection.message ?? null,
      sides: new Set(wrong.steps.map(({ operation }) => operation?.index ?? -1)), isAside: (message) => known.isAside(message),
    });
  }
}
