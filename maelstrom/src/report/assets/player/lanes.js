// The space-time diagram: a horizontal lane for each node and service, and an arrow for each message. Client operations
// are bars above their node's lane, stacked in rows if they are concurrent.

import { by } from '../cluster/dom.js';
import { firstIndex } from '../cluster/order.js';
import { lookOf } from '../cluster/names.js';
import { isLost } from '../cluster/traffic.js';
import { distanceTo, drawArrow, overlap } from './arrows.js';
import { ticks } from './span.js';
import { Surface } from './surface.js';
import { brief, wordsOf } from './units.js';

/** @typedef {import('../cluster/recording.js').Recording} Recording */
/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('../cluster/recording.js').Operation} Operation */
/** @typedef {import('./span.js').Span} Span */
/** @typedef {import('./arrows.js').Box} Box */

/** The width of the column of lane names, in pixels. */
const NAMES = 70;
/** The height of the time axis, in pixels. */
const AXIS = 22;
/** The height of a row of operations, in pixels. */
const BAR = 17;
/** The maximum number of rows above a lane. */
const ROWS_MAX = 5;
/** With more messages in view than this, only a subset is drawn. */
const ARROWS_MAX = 4000;
/** Arrowheads are drawn only up to this many arrows. */
const HEADS_MAX = 1500;
/** Labels are drawn only up to this many undimmed messages. */
const TEXTS_MAX = 120;

/**
 * @typedef {object} Lane
 * @property {string} name
 * @property {number} y
 * @property {number} rows  the number of rows of operations above it
 */

/**
 * What the lanes draw. The visible time range comes from the `Span`.
 * @typedef {object} Shown
 * @property {number} now
 * @property {Message[]} messages
 * @property {Message | null} message  the selected message
 * @property {Set<number>} sides  the indices of the current anomaly's operations
 * @property {(message: Message) => boolean} isAside
 */

export class Lanes {
  /**
   * @param {Recording} recording
   * @param {Span} span
   * @param {{ onMessage: (message: Message) => void, onOperation: (operation: Operation) => void, onNode: (name: string) => void }} reactions
   */
  constructor(recording, span, reactions) {
    this.recording = recording;
    this.span = span;
    /** The row of each operation above the lane of its node. @type {Map<Operation, number>} */
    this.rowOf = new Map();
    /** @type {Map<string, Lane>} */
    this.lanes = new Map();
    /** The arrows that were drawn last, for hit testing. @type {{ message: Message, line: number[] }[]} */
    this.arrows = [];
    /** @type {{ operation: Operation, x: number, y: number, width: number }[]} */
    this.bars = [];
    /** The labels drawn so far, which new labels must not overlap. @type {Box[]} */
    this.texts = [];
    /** @type {Shown | null} */
    this.shown = null;
    this.surface = new Surface(/** @type {HTMLCanvasElement} */ (by('lanes')), () => this.redraw());
    this.assignRows();
    this.surface.canvas.addEventListener('click', (event) => {
      const found = this.at(event.offsetX, event.offsetY);
      if (found.message) reactions.onMessage(found.message);
      else if (found.operation) reactions.onOperation(found.operation);
      else if (found.node) reactions.onNode(found.node);
    });
    this.surface.canvas.addEventListener('wheel', (event) => {
      event.preventDefault();
      const place = (event.offsetX - NAMES) / (this.surface.width - NAMES);
      if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) span.pan((event.deltaX || event.deltaY) / 800);
      else span.zoom(Math.exp(event.deltaY * 0.0025), span.time(place));
    }, { passive: false });
  }

  /** Assigns each operation to the first row that is free at its invocation, or to row 0 if all are taken. */
  assignRows() {
    this.rowOf.clear();
    /** @type {Map<string, number[]>} */
    const ends = new Map();
    for (const operation of this.recording.operations) {
      const node = this.recording.endpoints.get(operation.client)?.home;
      if (!node) continue;
      const rows = ends.get(node) ?? [];
      ends.set(node, rows);
      let row = rows.findIndex((end) => end <= operation.invoked);
      if (row < 0) row = rows.length < ROWS_MAX ? rows.length : 0;
      rows[row] = Math.max(rows[row] ?? 0, operation.completed);
      this.rowOf.set(operation, row);
    }
    this.rows = new Map([...ends].map(([node, rows]) => [node, rows.length]));
  }

  /** @param {Shown} shown */
  show(shown) {
    this.shown = shown;
    this.redraw();
  }

  /** Positions the lanes. Each gets room for its rows of operations, unless the canvas is too short to show any. */
  arrange() {
    const names = [...this.recording.named('node'), ...this.recording.named('service')];
    const rows = names.map((name) => this.rows?.get(name) ?? 0);
    const room = this.surface.height - AXIS - 14;
    const bars = rows.reduce((sum, count) => sum + count * BAR, 0);
    const isTight = room - bars < names.length * 24;
    const gap = Math.max(12, (room - (isTight ? 0 : bars)) / names.length);
    let y = AXIS;
    this.lanes.clear();
    names.forEach((name, i) => {
      const count = isTight ? 0 : rows[i];
      y += count * BAR + gap * 0.5;
      this.lanes.set(name, { name, y, rows: count });
      y += gap * 0.5;
    });
  }

  /** @param {number} time */
  x(time) {
    return NAMES + this.span.place(time) * (this.surface.width - NAMES);
  }

  redraw() {
    const { context: c, width, height, colours } = this.surface;
    if (!this.shown || !width || !height) return;
    this.arrange();
    c.clearRect(0, 0, width, height);
    c.save();
    c.beginPath();
    c.rect(NAMES, 0, width - NAMES, height);
    c.clip();
    this.drawFaults();
    c.fillStyle = colours.line;
    for (const { y } of this.lanes.values()) c.fillRect(NAMES, y, width, 1);
    this.drawOperations(this.shown);
    this.drawMessages(this.shown);
    c.fillStyle = colours.fg;
    c.fillRect(this.x(this.shown.now) - 1, AXIS, 2, height);
    c.restore();
    this.drawFrame();
  }

  drawFaults() {
    const { context: c, height, colours, font } = this.surface;
    c.font = `12px ${font}`;
    for (const fault of this.recording.faults) {
      const [left, right] = [this.x(fault.from), this.x(Math.min(fault.to, this.span.bounds[1]))];
      c.fillStyle = colours.fault;
      c.globalAlpha = 0.45;
      c.fillRect(left, AXIS, Math.max(1, right - left), height);
      c.globalAlpha = 1;
      c.fillStyle = colours['fault-ink'];
      if (right - left > 70) c.fillText(fault.name, Math.max(left, NAMES) + 4, height - 8);
    }
  }

  /** @param {Shown} shown */
  drawOperations({ sides }) {
    const { context: c, colours, font, width } = this.surface;
    const { operations, endpoints } = this.recording;
    [this.bars, this.texts] = [[], []];
    c.font = `12px ${font}`;
    c.textBaseline = 'middle';
    const until = firstIndex(operations.length, (i) => operations[i].invoked > this.span.to);
    const inView = operations.slice(0, until).filter(({ completed }) => completed >= this.span.from);
    // Draw the anomaly's operations last, so that nothing covers their labels.
    inView.sort((a, b) => Number(sides.has(a.index)) - Number(sides.has(b.index)));
    for (const operation of inView) {
      const lane = this.lanes.get(endpoints.get(operation.client)?.home ?? '');
      const row = this.rowOf.get(operation) ?? 0;
      if (!lane || row >= lane.rows) continue;
      const x = Math.max(NAMES - 4, this.x(operation.invoked));
      const end = Math.min(width + 4, this.x(Math.min(operation.completed, this.span.bounds[1])));
      const bar = { operation, x, y: lane.y - (row + 1) * BAR, width: Math.max(2, end - x) };
      this.bars.push(bar);
      const isSide = sides.has(operation.index);
      c.fillStyle = isSide ? colours.wrong : colours[operation.outcome === 'open' ? 'info' : operation.outcome];
      c.globalAlpha = isSide ? 1 : 0.85;
      c.fillRect(bar.x, bar.y + 1, bar.width, BAR - 3);
      c.globalAlpha = 1;
      if (bar.width < 34 && !isSide) continue;
      const text = wordsOf(operation);
      const inside = bar.width >= 34;
      this.texts.push({ x: bar.x, y: bar.y + 1, width: inside ? bar.width : bar.width + 130 });
      c.save();
      c.beginPath();
      c.rect(inside ? bar.x : bar.x + bar.width, bar.y, inside ? bar.width - 3 : 130, BAR);
      c.clip();
      c.fillStyle = inside ? colours.card : colours.wrong;
      c.fillText(text.slice(0, 60), (inside ? bar.x : bar.x + bar.width) + 4, bar.y + BAR / 2);
      c.restore();
    }
  }

  /** @param {Shown} shown */
  drawMessages({ messages, message: selected, isAside }) {
    const { context: c, colours } = this.surface;
    const until = firstIndex(messages.length, (i) => messages[i].sent > this.span.to);
    /** @type {Message[]} */
    const found = [];
    for (let i = 0; i < until; i++) if (messages[i].ended >= this.span.from || messages[i].sent >= this.span.from) found.push(messages[i]);
    const near = found.filter((message) => !isAside(message));
    const drawn = found.length <= ARROWS_MAX ? found : near.length <= ARROWS_MAX ? near : found.filter(({ id }) => id % Math.ceil(found.length / ARROWS_MAX) === 0);
    this.arrows = [];
    for (const message of drawn) {
      const line = this.line(message);
      if (!line) continue;
      this.arrows.push({ message, line });
      const isSelected = message === selected;
      c.strokeStyle = c.fillStyle = isLost(message) ? colours.wrong : this.surface.colour(lookOf(this.recording.nameOf(message).kind).colour);
      c.globalAlpha = isAside(message) && !isSelected ? 0.15 : 1;
      c.lineWidth = isSelected ? 4 : 1.4;
      drawArrow(c, line, isLost(message), drawn.length <= HEADS_MAX);
    }
    c.globalAlpha = 1;
    if (near.length <= TEXTS_MAX) for (const { message, line } of this.arrows) if (!isAside(message)) this.drawText(message, line);
  }

  /**
   * Returns the coordinates of a message's arrow, or `null` if it stays in one lane. A lost message gets a stub.
   * @param {Message} message
   */
  line(message) {
    const { endpoints } = this.recording;
    const lane = (/** @type {string} */ name) => this.lanes.get(name) ?? this.lanes.get(endpoints.get(name)?.home ?? '');
    const [from, to] = [lane(message.from), lane(message.to)];
    if (!from || !to || from === to) return null;
    const x = this.x(message.sent);
    if (isLost(message)) return [x, from.y, x + 16, from.y + Math.sign(to.y - from.y) * Math.min(22, Math.abs(to.y - from.y) / 2)];
    return [x, from.y, Math.max(x + 0.5, this.x(Math.min(message.ended, this.span.bounds[1]))), to.y];
  }

  /**
   * @param {Message} message
   * @param {number[]} line
   */
  drawText(message, [x0, y0, x1, y1]) {
    const { context: c, colours, font } = this.surface;
    c.font = `12px ${font}`;
    c.lineWidth = 3;
    c.strokeStyle = colours.bg;
    c.fillStyle = isLost(message) ? colours.wrong : colours.fg;
    const text = this.recording.nameOf(message).word || `${message.type} ${brief(message.body, 24)}`;
    const box = { x: (x0 + x1) / 2 + 6, y: (y0 + y1) / 2 - 7, width: c.measureText(text).width };
    if (box.x < NAMES || this.texts.some((other) => overlap(box, other))) return;
    this.texts.push(box);
    c.strokeText(text, box.x, box.y + 7);
    c.fillText(text, box.x, box.y + 7);
  }

  drawFrame() {
    const { context: c, width, colours, font } = this.surface;
    c.textBaseline = 'middle';
    for (const { name, y } of this.lanes.values()) {
      c.font = `600 13px ${font}`;
      c.fillStyle = colours.fg;
      c.fillText(name, 10, y, NAMES - 14);
    }
    c.font = `12px ${font}`;
    for (const { time, text } of ticks(this.span, (width - NAMES) / 110)) {
      c.fillStyle = colours.quiet;
      c.fillText(text, Math.min(this.x(time), width - c.measureText(text).width), AXIS / 2);
    }
  }

  /**
   * Returns the node, operation or message at a point on the canvas.
   * @param {number} x
   * @param {number} y
   * @returns {{ message?: Message, operation?: Operation, node?: string }}
   */
  at(x, y) {
    if (x < NAMES) return { node: [...this.lanes.values()].find((lane) => Math.abs(lane.y - y) < 14)?.name };
    const operation = this.bars.find((bar) => x >= bar.x - 2 && x <= bar.x + bar.width + 2 && y >= bar.y && y < bar.y + BAR)?.operation;
    if (operation) return { operation };
    let [least, message] = [8, /** @type {Message | undefined} */ (undefined)];
    for (const arrow of this.arrows) {
      const distance = distanceTo(x, y, arrow.line);
      if (distance < least) [least, message] = [distance, arrow.message];
    }
    return { message };
  }
}
