// The player's clock. It runs at an adjustable speed and skips idle periods. With reduced motion, it steps from message
// to message instead.

/** @typedef {import('../cluster/recording.js').Recording} Recording */

/** The playback speeds, as multiples of real time. */
export const PACES = [10, 5, 2, 1, 1 / 2, 1 / 5, 1 / 10, 1 / 20, 1 / 50, 1 / 100, 1 / 200, 1 / 500, 1 / 1000];

/** The shortest idle period that playback skips, in milliseconds of real time. */
const SILENCE_MS = 600;
/** After a skip, the pause that remains before the next message, in milliseconds of real time. */
const PAUSE_MS = 250;

/** How long each message is shown with reduced motion, in milliseconds. */
const STILL_MS = 1300;

export class Clock {
  /**
   * @param {Recording} recording
   * @param {boolean} isStill  whether to step from message to message, for reduced motion
   */
  constructor(recording, isStill) {
    this.recording = recording;
    this.isStill = isStill;
    this.now = 0;
    this.pace = 1;
    this.isPlaying = false;
    this.stood = 0;
  }

  /** Chooses a speed at which the median message between nodes takes about half a second on screen. */
  suit() {
    const { messages, endpoints } = this.recording;
    const isClient = (/** @type {string} */ name) => endpoints.get(name)?.role === 'client';
    const received = messages.filter(({ fate, from, to }) => fate === 'received' && !isClient(from) && !isClient(to));
    const took = (received.length ? received : messages).map(({ sent, ended }) => ended - sent).sort((a, b) => a - b);
    const typical = took[Math.floor(took.length / 2)] ?? 0;
    // With zero latency, slowing down would not help, so play in real time.
    const wished = typical ? typical / 5e5 : 1;
    this.pace = PACES.find((pace) => pace <= wished) ?? PACES[PACES.length - 1];
  }

  /**
   * Advances the clock by `ms` milliseconds of real time. Returns whether the run's time has changed.
   * @param {number} ms
   */
  advance(ms) {
    if (!this.isPlaying) return false;
    if (this.isStill) {
      this.stood += ms;
      if (this.stood < STILL_MS) return false;
      this.stood = 0;
      this.now = this.recording.messages[this.recording.sentUntil(this.now)]?.sent ?? this.recording.end;
    } else {
      this.now += ms * 1000 * this.pace;
      this.skipSilence();
    }
    if (this.now >= this.recording.end) {
      this.now = this.recording.end;
      this.isPlaying = false;
    }
    return true;
  }

  skipSilence() {
    const { recording, now, pace } = this;
    const next = recording.messages[recording.sentUntil(now)];
    if (!next || next.sent - now < SILENCE_MS * 1000 * pace) return;
    const busy = recording.underWay(now, SILENCE_MS * 1000 * pace).some((message) => message.ended !== Infinity);
    if (!busy) this.now = next.sent - PAUSE_MS * 1000 * pace;
  }
}
