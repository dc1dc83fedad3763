// The time bar: a histogram of sent and lost messages, with the faults and the current anomaly's events. A strip at the
// top shows the whole run, and the rest shows the visible range. Click or drag to seek, and scroll to zoom.

import { by, set } from '../cluster/dom.js';
import { isLost } from '../cluster/traffic.js';
import { ticks } from './span.js';
import { Surface } from './surface.js';
import { seconds } from './units.js';

/** @typedef {import('../cluster/recording.js').Recording} Recording */
/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('./span.js').Span} Span */

/**
 * @typedef {object} Mark
 * @property {number} time
 * @property {string} text
 */

/** The height of the strip that shows the whole run, in pixels. */
const OVERVIEW = 16;
/** The height of the axis labels, in pixels. */
const AXIS = 18;
/** The width and height of a mark's label, in pixels. */
const FLAG = 17;

export class TimeBar {
  /**
   * @param {Recording} recording
   * @param {Span} span
   * @param {(time: number) => void} onSeek
   */
  constructor(recording, span, onSeek) {
    this.recording = recording;
    this.span = span;
    this.onSeek = onSeek;
    this.host = by('bar');
    /** @type {Message[]} */
    this.messages = recording.messages;
    /** @type {Mark[]} */
    this.marks = [];
    this.now = 0;
    this.still = document.createElement('canvas');
    this.surface = new Surface(/** @type {HTMLCanvasElement} */ (by('times')), () => this.redraw());
    this.listen();
  }

  /** Redraws the whole bar. Call this when the messages, the visible range or the size have changed. */
  redraw() {
    const { canvas, context, width, height, colours } = this.surface;
    const [first, last] = this.span.bounds;
    set(this.host, { 'aria-valuemin': Math.round(first), 'aria-valuemax': Math.round(last) });
    if (!width || !height) return;
    context.clearRect(0, 0, width, height);
    const body = { top: OVERVIEW + 4, bottom: height - AXIS };
    const whole = (/** @type {number} */ time) => ((time - first) / (last - first)) * width;
    const inView = (/** @type {number} */ time) => this.span.place(time) * width;
    this.drawFaults(inView, body.top, body.bottom);
    this.drawCounts(inView, body.top, body.bottom);
    this.nameFaults(inView, body.top);
    this.drawFaults(whole, 0, OVERVIEW);
    this.drawCounts(whole, 0, OVERVIEW);
    if (!this.span.isWhole) {
      const [left, right] = [whole(this.span.from), whole(this.span.to)];
      context.strokeStyle = colours.link;
      context.lineWidth = 2;
      context.strokeRect(left, 1, Math.max(3, right - left), OVERVIEW - 1);
    }
    this.drawAxis(inView, body.bottom);
    this.drawMarks(whole, inView, body.top, body.bottom);
    this.still.width = canvas.width;
    this.still.height = canvas.height;
    this.still.getContext('2d')?.drawImage(canvas, 0, 0);
    this.drawNow();
  }

  /**
   * @param {(time: number) => number} x
   * @param {number} top
   * @param {number} bottom
   */
  drawFaults(x, top, bottom) {
    const { context: c, colours } = this.surface;
    c.fillStyle = colours.fault;
    for (const { left, right } of this.faultsInView(x)) c.fillRect(left, top, Math.max(2, right - left), bottom - top);
  }

  /**
   * Returns the faults that the bar shows, with their edges in pixels, from left to right.
   * @param {(time: number) => number} x
   */
  faultsInView(x) {
    const { width } = this.surface;
    return this.recording.faults
      .map((fault) => ({ fault, left: Math.max(0, x(fault.from)), right: Math.min(width, x(Math.min(fault.to, this.span.bounds[1]))) }))
      .filter(({ left, right }) => right >= 0 && left <= width)
      .sort((a, b) => a.left - b.left);
  }

  /**
   * Writes the names of the faults that have room, on top of all faults and of the histogram.
   * @param {(time: number) => number} x
   * @param {number} top
   */
  nameFaults(x, top) {
    const { context: c, colours, font } = this.surface;
    c.font = `12px ${font}`;
    c.textBaseline = 'top';
    let free = 0;
    for (const { fault, left, right } of this.faultsInView(x)) {
      const name = fault.place ? `${fault.name}: ${fault.place}` : fault.name;
      const text = c.measureText(name).width + 8 < right - left ? name : fault.name;
      const wide = c.measureText(text).width + 8;
      if (wide > right - left || left < free) continue;
      c.fillStyle = colours.fault;
      c.fillRect(left, top, wide, 15);
      c.fillStyle = colours['fault-ink'];
      c.fillText(text, left + 4, top + 2);
      free = left + wide;
    }
  }

  /**
   * Draws a histogram of sent messages, in two-pixel columns on a square-root scale. Lost messages are overlaid in
   * another color.
   * @param {(time: number) => number} x
   * @param {number} top
   * @param {number} bottom
   */
  drawCounts(x, top, bottom) {
    const { context: c, width, colours } = this.surface;
    const columns = Math.ceil(width / 2);
    const [sent, lost] = [new Float64Array(columns), new Float64Array(columns)];
    for (const message of this.messages) {
      const column = Math.floor(x(message.sent) / 2);
      if (column < 0 || column >= columns) continue;
      sent[column]++;
      if (isLost(message)) lost[column]++;
    }
    const most = sent.reduce((a, b) => Math.max(a, b), 1);
    const tall = (/** @type {number} */ count) => (count ? Math.max(2, (bottom - top - 2) * 0.8 * Math.sqrt(count / most)) : 0);
    for (let i = 0; i < columns; i++) {
      if (!sent[i]) continue;
      const [all, bad] = [tall(sent[i]), (tall(sent[i]) * lost[i]) / sent[i]];
      c.fillStyle = colours['type-setup'];
      c.fillRect(i * 2, bottom - all, 1.5, all);
      c.fillStyle = colours.wrong;
      if (bad) c.fillRect(i * 2, bottom - Math.max(3, bad), 2, Math.max(3, bad));
    }
  }

  /**
   * @param {(time: number) => number} x
   * @param {number} bottom
   */
  drawAxis(x, bottom) {
    const { context: c, width, colours, font } = this.surface;
    c.fillStyle = colours.line;
    c.fillRect(0, bottom, width, 1);
    c.font = `12px ${font}`;
    c.textBaseline = 'top';
    for (const { time, text } of ticks(this.span, width / 100)) {
      const wide = c.measureText(text).width;
      c.fillStyle = colours.line;
      c.fillRect(x(time), bottom, 1, 5);
      c.fillStyle = colours.quiet;
      c.fillText(text, Math.min(width - wide, Math.max(0, x(time) - wide / 2)), bottom + 5);
    }
  }

  /**
   * @param {(time: number) => number} whole
   * @param {(time: number) => number} inView
   * @param {number} top
   * @param {number} bottom
   */
  drawMarks(whole, inView, top, bottom) {
    const { context: c, width, colours, font } = this.surface;
    c.font = `700 12px ${font}`;
    c.textBaseline = 'middle';
    const marks = [...this.marks].sort((a, b) => a.time - b.time);
    const inside = marks.filter(({ time }) => inView(time) >= -1 && inView(time) <= width + 1);
    // Push the labels of nearby marks apart, so that they don't overlap.
    const lefts = inside.map(({ time }) => inView(time) - FLAG / 2);
    for (let i = 0; i < lefts.length; i++) lefts[i] = Math.max(lefts[i], i ? lefts[i - 1] + FLAG + 2 : 0);
    for (let i = lefts.length - 1; i >= 0; i--) lefts[i] = Math.min(lefts[i], (i < lefts.length - 1 ? lefts[i + 1] - 2 : width) - FLAG);
    c.fillStyle = colours.wrong;
    for (const { time } of marks) c.fillRect(whole(time) - 1, 0, 3, OVERVIEW);
    inside.forEach(({ time, text }, i) => {
      c.fillStyle = colours.wrong;
      c.fillRect(inView(time) - 1, top, 2, bottom - top);
      c.fillRect(lefts[i], top, FLAG, FLAG);
      c.fillStyle = colours.card;
      c.fillText(text, lefts[i] + (FLAG - c.measureText(text).width) / 2, top + FLAG / 2 + 1);
    });
  }

  /**
   * Moves the playhead to a time, over a cached image of the rest of the bar.
   * @param {number} now
   */
  show(now) {
    this.now = now;
    set(this.host, { 'aria-valuenow': Math.round(now), 'aria-valuetext': seconds(now) });
    const { context, width, height } = this.surface;
    if (!width || !this.still.width) return;
    context.clearRect(0, 0, width, height);
    context.drawImage(this.still, 0, 0, width, height);
    this.drawNow();
  }

  drawNow() {
    const { context: c, width, height, colours } = this.surface;
    const [first, last] = this.span.bounds;
    c.fillStyle = colours.fg;
    c.fillRect(((this.now - first) / (last - first)) * width - 1, 0, 2, OVERVIEW);
    // Start the playhead below the marks' labels.
    const top = OVERVIEW + 4 + (this.marks.length ? FLAG : 0);
    c.fillRect(this.span.place(this.now) * width - 1.5, top, 3, height - AXIS - top);
  }

  listen() {
    const { host, span } = this;
    let isPressed = false;
    let isInOverview = false;
    const seek = (/** @type {PointerEvent} */ event) => {
      const [first, last] = span.bounds;
      const place = Math.min(1, Math.max(0, event.offsetX / this.surface.width));
      const time = isInOverview ? first + place * (last - first) : span.time(place);
      if (isInOverview) span.show(time - span.length / 2, time + span.length / 2);
      this.onSeek(time);
    };
    host.addEventListener('pointerdown', (event) => {
      host.setPointerCapture(event.pointerId);
      [isPressed, isInOverview] = [true, event.offsetY < OVERVIEW];
      seek(event);
    });
    // Don't take focus on a click, so that the arrow keys keep stepping between messages.
    host.addEventListener('mousedown', (event) => event.preventDefault());
    host.addEventListener('pointermove', (event) => {
      if (isPressed) seek(event);
    });
    for (const name of /** @type {const} */ (['pointerup', 'pointercancel'])) host.addEventListener(name, () => (isPressed = false));
    host.addEventListener('wheel', (event) => {
      event.preventDefault();
      const across = event.shiftKey ? event.deltaY : event.deltaX;
      if (Math.abs(across) > Math.abs(event.deltaY) || event.shiftKey) span.pan(across / this.surface.width);
      else span.zoom(Math.exp(event.deltaY * 0.0025), span.time(event.offsetX / this.surface.width));
    }, { passive: false });
    host.addEventListener('keydown', (event) => {
      const [first, last] = span.bounds;
      const steps = { ArrowLeft: -0.01, ArrowRight: 0.01, PageDown: -0.1, PageUp: 0.1 };
      const step = steps[/** @type {keyof typeof steps} */ (event.key)];
      const goal = { Home: first, End: last }[event.key] ?? (step && this.now + step * span.length);
      if (goal === undefined) return;
      event.preventDefault();
      event.stopPropagation();
      // The next key may come before the next frame, and must start from here.
      this.show(Math.min(last, Math.max(first, goal)));
      this.onSeek(this.now);
    });
  }
}
