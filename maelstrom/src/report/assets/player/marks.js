// The markers above the time bar, one per user command. A marker can be dragged to another time, or moved and deleted
// with the keyboard.

import { element } from '../cluster/dom.js';

/** @typedef {import('./span.js').Span} Span */
/** @typedef {import('./steering.js').Command} Command */

/** How far an arrow key moves a command, in seconds. */
const STEP = 0.1;
/** The height of a row of markers, in rem. */
const ROW = 1.7;
/** The least distance between two markers in a row, in pixels. */
const GAP = 2;

export class Marks {
  /**
   * @param {HTMLElement} host
   * @param {Span} span
   * @param {(commands: Command[], isFinal: boolean) => void} onChange
   * @param {(at: number) => void} onSelect
   * @param {number} [rowsMax]  Markers that need more rows are hidden, and counted in the host's `data-omitted`. The page
   *   must then offer another way to remove a command.
   */
  constructor(host, span, onChange, onSelect, rowsMax = Infinity) {
    this.host = host;
    this.span = span;
    this.onChange = onChange;
    this.onSelect = onSelect;
    this.rowsMax = rowsMax;
    /** @type {Command[]} */
    this.commands = [];
    /** The command of each marker. @type {Map<HTMLElement, Command>} */
    this.marks = new Map();
    /** The command that is being dragged. @type {Command | null} */
    this.dragged = null;
    /** The command that the user is working on. Its marker may take an extra row. @type {Command | undefined} */
    this.held = undefined;
    /** The width for which the markers were placed, in pixels. */
    this.width = 0;
    // Placing changes the height, which an observer must not do in its own callback.
    new ResizeObserver(() => host.clientWidth !== this.width && requestAnimationFrame(() => this.place())).observe(host);
  }

  /**
   * @param {Command[]} commands
   * @param {Command[]} [automatic]  what the simulator did without a command; these markers cannot be moved
   */
  draw(commands, automatic = []) {
    this.commands = commands;
    const focused = [...this.host.children].indexOf(/** @type {Element} */ (document.activeElement));
    // Don't replace the elements during a drag, because the dragged one has captured the pointer.
    if (this.dragged) return this.place();
    this.marks = new Map(commands.map((command) => [this.mark(command), command]));
    for (const command of automatic) {
      this.marks.set(element('span', { className: 'command automatic', textContent: `${nameOf(command)} (automatic)` }), command);
    }
    this.host.replaceChildren(...this.marks.keys());
    this.held = commands[focused] ?? this.held;
    this.place();
    /** @type {HTMLElement | undefined} */ (this.host.children[focused])?.focus();
  }

  /** Positions each marker at its command's time, in the first row where it overlaps no other. */
  place() {
    /** The right edge of the last marker in each row, in pixels. @type {number[]} */
    const ends = [];
    let omitted = 0;
    const width = (this.width = this.host.clientWidth);
    for (const [mark, command] of [...this.marks].sort(([, a], [, b]) => a.at - b.at)) {
      const place = this.span.place(command.at * 1e6);
      mark.hidden = place < 0 || place > 1;
      const help = mark instanceof HTMLButtonElement ? '. Drag to another moment, Delete removes it' : '';
      mark.title = `${command.at.toFixed(3)} s: ${mark.textContent}${help}`;
      if (mark.hidden) continue;
      mark.style.maxWidth = `${Math.max(place, 1 - place) * width}px`;
      const isBefore = place > 0.5 && place * width + mark.offsetWidth > width;
      mark.classList.toggle('before', isBefore);
      const left = place * width - (isBefore ? mark.offsetWidth : 0);
      const free = ends.findIndex((end) => end + GAP <= left);
      const row = free >= 0 ? free : ends.length;
      mark.hidden = row >= this.rowsMax && command !== this.held;
      if (mark.hidden) {
        omitted++;
        continue;
      }
      ends[row] = left + mark.offsetWidth;
      mark.style.left = `${(100 * place).toFixed(3)}%`;
      mark.style.top = `${row * ROW}rem`;
    }
    this.host.style.height = `${Math.max(1, ends.length) * ROW}rem`;
    if (omitted) this.host.dataset.omitted = `${omitted}`;
    else delete this.host.dataset.omitted;
  }

  /** @param {Command} command */
  mark(command) {
    const mark = element('button', { className: 'command', textContent: nameOf(command) });
    let [begun, moved] = [0, false];
    /** The pointer's offset from the command's time at the start of the drag, in pixels. */
    let grip = 0;
    mark.onpointerdown = (event) => {
      mark.setPointerCapture(event.pointerId);
      [begun, moved, this.dragged, this.held] = [event.clientX, false, command, command];
      const { left, width } = this.host.getBoundingClientRect();
      grip = event.clientX - left - this.span.place(command.at * 1e6) * width;
    };
    mark.onpointermove = (event) => {
      if (!this.dragged || Math.abs(event.clientX - begun) < 4 && !moved) return;
      moved = true;
      const { left, width } = this.host.getBoundingClientRect();
      const time = this.span.time(Math.min(1, Math.max(0, (event.clientX - grip - left) / width)));
      this.held = this.move(this.dragged, Math.max(0, time / 1e6), false);
      this.marks.set(mark, this.held);
    };
    mark.onpointerup = mark.onpointercancel = () => {
      const { dragged } = this;
      this.dragged = null;
      if (!dragged) return;
      if (moved) this.onChange(this.commands, true);
      else this.onSelect(command.at);
    };
    mark.onkeydown = (event) => {
      const step = { ArrowLeft: -STEP, ArrowRight: STEP }[event.key];
      const isGone = event.key === 'Delete' || event.key === 'Backspace';
      if (!step && !isGone) return;
      event.preventDefault();
      event.stopPropagation();
      if (step) this.move(command, Math.max(0, command.at + step), true);
      else this.onChange(this.commands.filter((other) => other !== command), true);
    };
    return mark;
  }

  /**
   * @param {Command} command
   * @param {number} at
   * @param {boolean} isFinal
   */
  move(command, at, isFinal) {
    const moved = { ...command, at: Math.round(at * 1000) / 1000 };
    if (this.dragged === command) this.dragged = moved;
    this.onChange(this.commands.map((other) => (other === command ? moved : other)), isFinal);
    return moved;
  }
}

/**
 * Returns a command's label.
 * @param {Command} command
 */
export function nameOf({ do: what, node, groups, message, body }) {
  if (what === 'cut') return `partition ${/** @type {string[][]} */ (groups).map((group) => group.join(' ')).join(' | ')}`;
  if (what === 'request') return `${/** @type {{ type: string }} */ (body).type} to ${node}`;
  if (typeof message === 'object' && message !== null && 'from' in message && 'to' in message) return `${what} ${message.from} → ${message.to}`;
  return node ? `${what} ${node}` : what;
}
