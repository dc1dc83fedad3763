// The running cluster: the picture and the time of a run. Each answer takes the place of the one before, and the time stays.

import { Cluster } from '../../../maelstrom/src/report/assets/cluster/cluster.js';
import { by, element } from '../../../maelstrom/src/report/assets/cluster/dom.js';
import { Learner } from '../../../maelstrom/src/report/assets/knowledge/knowledge.js';
import { Clock, PACES } from '../../../maelstrom/src/report/assets/player/clock.js';
import { recordingOf } from '../../../maelstrom/src/report/assets/player/load.js';
import { notes } from '../../../maelstrom/src/report/assets/player/notes.js';
import { Span } from '../../../maelstrom/src/report/assets/player/span.js';
import { TimeBar } from '../../../maelstrom/src/report/assets/player/timebar.js';

/** @typedef {import('./edits.js').EditedAnswer} Answer */

/** The time that learning from messages may take of each frame, in milliseconds. */
const LEARNING_MS = 8;
/** The time between two updates of texts while time moves, in milliseconds. */
const TEXTS_MS = 200;
/** How long playback runs before a moment that it was cued to, in microseconds of the viewer's time. */
const LEAD_IN = 800_000;

export class Stage {
  /**
   * @param {Answer} answer
   * @param {{ onNode: (name: string) => void, onCut: (side: string[], rest: string[]) => void }} reactions
   */
  constructor(answer, { onNode, onCut }) {
    this.recording = filled(answer);
    this.learner = new Learner(this.recording);
    this.clock = new Clock(this.recording, matchMedia('(prefers-reduced-motion: reduce)').matches);
    this.clock.suit();
    /** Whether the reader has chosen a speed, which then also applies to later runs. */
    this.isPaceChosen = false;
    /** The selected node. */
    this.node = '';
    // What notes of the player also depend on: no value is followed here, and the verdict stands below.
    this.value = '';
    this.wrong = { notes: () => new Map() };
    /** What else follows the part of the run in view. */
    this.onSpan = () => {};
    this.span = new Span(0, this.recording.end, () => {
      this.bar?.redraw();
      this.onSpan();
    });
    this.showMainPhase(answer);
    this.bar = new TimeBar(this.recording, this.span, (time) => this.seek(time));
    this.cluster = new Cluster(by('cluster'), this.recording, {
      onNode: (name) => {
        this.node = name;
        this.redraw();
        onNode(name);
      },
      onCut,
      onResize: () => this.redraw(),
    });
    this.knowledge = new Map();
    this.isDrawn = false;
    this.isLearned = false;
    this.textsAt = 0;
    /** The time of the previous frame, while frames follow each other. @type {number | undefined} */
    this.frameAt = undefined;
    this.isFrameRequested = false;
    by('play').onclick = () => this.play(!this.clock.isPlaying);
    this.offerPaces();
    this.bar.redraw();
    this.play(!this.clock.isStill);
  }

  /** The time that is shown, in seconds. */
  get now() {
    return Math.max(0, this.clock.now / 1e6);
  }

  /**
   * Shows another run.
   * @param {Answer} answer
   * @param {boolean} isOther  whether it is of another cluster, and not the same one with another future
   */
  take(answer, isOther) {
    const { version } = this.recording;
    Object.assign(this.recording, filled(answer));
    this.recording.version += version + 1;
    this.learner = new Learner(this.recording);
    this.isLearned = false;
    this.span.bounds = [0, Math.max(this.recording.end, 1000)];
    this.showMainPhase(answer);
    this.bar.messages = this.recording.messages;
    this.bar.marks = [];
    if (isOther) {
      if (!this.isPaceChosen) this.clock.suit();
      this.offerPaces();
      this.clock.now = 0;
      this.play(!this.clock.isStill);
    }
    this.clock.now = Math.min(this.clock.now, this.recording.end);
    this.redraw();
    this.bar.redraw();
    this.onSpan();
  }

  /**
   * Brings the part of the run into view in which something happens. Afterwards the cluster has time to recover before
   * the last reads.
   * @param {Answer} answer
   */
  showMainPhase({ setting, edit }) {
    const seconds = Math.max(setting.seconds, edit.until, ...edit.repairs.map(({ at }) => at));
    [this.span.from, this.span.to] = [0, Math.min(this.span.bounds[1], (seconds + 0.5) * 1e6)];
  }

  offerPaces() {
    const pace = /** @type {HTMLSelectElement} */ (by('pace'));
    const name = (/** @type {number} */ factor) => (factor === 1 ? 'real time' : factor > 1 ? `${factor} × faster` : `${Math.round(1 / factor)} × slower`);
    pace.replaceChildren(...PACES.map((factor) => element('option', { value: `${factor}`, selected: factor === this.clock.pace }, name(factor))));
    pace.onchange = () => {
      this.clock.pace = Number(pace.value);
      this.isPaceChosen = true;
    };
  }

  /** @param {boolean} on */
  play(on) {
    if (on && this.clock.now >= this.recording.end) this.clock.now = 0;
    this.clock.isPlaying = on;
    // With reduced motion the clock waits before each step. It need not wait before the first.
    this.clock.stood = Infinity;
    by('play').setAttribute('aria-label', on ? 'Pause' : 'Play');
    by('play').classList.toggle('playing', on);
    this.requestFrame();
  }

  /**
   * Goes to a time and stops there.
   * @param {number} time  in microseconds
   */
  seek(time) {
    this.play(false);
    this.clock.now = Math.min(this.recording.end, Math.max(0, time));
    this.redraw();
  }

  /**
   * Starts playback just before a moment. For readers who prefer reduced motion, it only moves there.
   * @param {number} time  in microseconds
   */
  cue(time) {
    this.seek(time - LEAD_IN * this.clock.pace);
    this.play(!this.clock.isStill);
  }

  /** Draws the picture and its texts again in the next frame. */
  redraw() {
    this.isDrawn = false;
    this.textsAt = -Infinity;
    this.requestFrame();
  }

  requestFrame() {
    if (this.isFrameRequested) return;
    this.isFrameRequested = true;
    requestAnimationFrame((at) => this.frame(at));
  }

  /**
   * Advances and draws. A paused cluster requests no further frame, so that it uses no processor time.
   * @param {number} at
   */
  frame(at) {
    this.isFrameRequested = false;
    const passed = Math.min(100, at - (this.frameAt ?? at));
    this.frameAt = at;
    const wasPlaying = this.clock.isPlaying;
    const hasMoved = this.clock.advance(passed);
    if (wasPlaying && !this.clock.isPlaying) this.play(false);
    if (!this.isLearned) {
      this.isLearned = this.learner.learn(LEARNING_MS);
      if (this.isLearned) this.redraw();
    }
    if (hasMoved || !this.isDrawn) this.draw(at);
    if (this.clock.isPlaying || !this.isLearned || !this.isDrawn) this.requestFrame();
    else this.frameAt = undefined;
  }

  /** @param {number} at */
  draw(at) {
    const { clock } = this;
    this.span.follow(clock.now);
    if (at - this.textsAt > TEXTS_MS) {
      this.textsAt = at;
      this.knowledge = new Map([...this.learner.at(clock.now, ''), ...this.recording.states.knowledge(clock.now)]);
    }
    this.isDrawn = !this.cluster.show({
      now: clock.now, pace: clock.pace, isStill: clock.isStill, node: this.node, knowledge: this.knowledge,
      notes: notes(this), label: (message) => this.learner.labelOf(message),
    });
    this.bar.show(clock.now);
    by('now').textContent = `${this.now.toFixed(2)} s`;
  }
}

/**
 * Returns the recording of an answer, with the bodies of its messages.
 * @param {Answer} answer
 */
function filled({ run, bodies }) {
  const recording = recordingOf(run);
  recording.messages.forEach((message, i) => (message.body = bodies[i] ?? ''));
  return recording;
}
