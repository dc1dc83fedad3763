// The timeline: the operations of each process, from top to bottom. The page holds the data of every operation, and
// creates elements only for those in view.

import { by, element } from '../cluster/dom.js';
import { counted, milliseconds, numberOf, seconds } from '../player/units.js';
import { unpack } from '../player/unpack.js';
import { Rows } from './rows.js';

/** @typedef {import('./rows.js').TimelineData} TimelineData */

const PITCH = 22;
const LEFT = 84;
const COLUMN_MIN = 130;
const COLUMN_MAX = 420;
const ROWS_PER_TIME = 6;
/** The maximum height of the timeline, in pixels. Browsers cannot lay out much taller elements. */
const HEIGHT_MAX = 15e6;

class Timeline {
  /** @param {TimelineData} data */
  constructor(data) {
    this.data = data;
    this.rows = new Rows(data);
    this.pitch = Math.min(PITCH, HEIGHT_MAX / Math.max(1, this.rows.length));
    this.target = -1;
    this.column = COLUMN_MIN;
    this.view = by('view');
    by('count').textContent = counted(this.rows.count, 'operation');
    by('anomalies').hidden = !this.rows.wrong.length;
    by('before').onclick = () => this.step(-1);
    by('after').onclick = () => this.step(1);
    this.view.addEventListener('scroll', () => this.draw());
    window.addEventListener('resize', () => this.arrange());
    window.addEventListener('hashchange', () => this.follow());
    const goto = /** @type {HTMLInputElement} */ (by('goto'));
    goto.addEventListener('change', () => this.show(this.rows.operationAt.get(Number(goto.value)) ?? -1));
    document.addEventListener('keydown', (event) => this.key(event));
    this.arrange();
    if (!this.follow() && this.rows.worst >= 0) this.show(this.rows.worst);
  }

  /** Divides the width among the processes. */
  arrange() {
    const { processes, length } = this.rows;
    const room = (this.view.clientWidth - LEFT - 8) / Math.max(1, processes.length);
    this.column = Math.max(COLUMN_MIN, Math.min(COLUMN_MAX, room));
    const width = `${LEFT + this.column * processes.length}px`;
    by('names').style.width = by('cells').style.width = width;
    by('cells').style.height = `${length * this.pitch + 8}px`;
    by('names').replaceChildren(...processes.map((process, i) => {
      const name = element('span', { textContent: this.nameOf(process, ' · ') });
      name.style.left = `${LEFT + this.column * i}px`;
      return name;
    }));
    this.draw();
  }

  /**
   * Returns the names of a process's client and node, joined by `between`.
   * @param {string} process
   * @param {string} between
   */
  nameOf(process, between) {
    const { nodes, clients } = this.data;
    return [clients[process] ?? `process ${process}`, nodes[process]].filter(Boolean).join(between);
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    if (event.key === 'Escape') by('box').hidden = true;
    if (/** @type {Element} */ (event.target).closest('input') || event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === 'n') this.step(1);
    if (event.key === 'p') this.step(-1);
  }

  /**
   * Shows the next or previous anomalous operation, wrapping around at the ends.
   * @param {1 | -1} direction
   */
  step(direction) {
    const { wrong } = this.rows;
    const next = direction > 0 ? wrong.find((op) => op > this.target) : wrong.findLast((op) => op < this.target);
    this.show(next ?? wrong[direction > 0 ? 0 : wrong.length - 1] ?? -1);
  }

  /** Shows the operation whose invocation or completion is in the URL fragment. Returns whether there is one. */
  follow() {
    const entry = Number(/^#i(\d+)$/.exec(location.hash)?.[1] ?? -1);
    const op = this.rows.operationAt.get(entry) ?? -1;
    this.show(op);
    return op >= 0;
  }

  /** @param {number} op */
  show(op) {
    if (op < 0) return;
    const { rows, view } = this;
    this.target = op;
    view.scrollTop = rows.first[op] * this.pitch - view.clientHeight / 3;
    view.scrollLeft = this.column * rows.processes.indexOf(rows.ops.p[op]) - view.clientWidth / 3;
    const place = rows.wrong.indexOf(op);
    by('place').textContent = place < 0 ? `${rows.wrong.length} anomalous` : `${place + 1} of ${rows.wrong.length} anomalous`;
    history.replaceState(null, '', `#i${rows.index[op]}`);
    this.draw();
    this.explain(op);
  }

  draw() {
    const { rows, view, pitch, data } = this;
    const from = Math.floor(view.scrollTop / pitch) - 5;
    const to = from + Math.ceil(view.clientHeight / pitch) + 10;
    /** @type {Node[]} */
    const parts = data.faults.flatMap((fault) => this.band(fault, from, to));
    const step = Math.max(ROWS_PER_TIME, Math.ceil((ROWS_PER_TIME * PITCH) / pitch));
    for (let row = Math.max(0, Math.ceil(from / step) * step); row <= to && row < rows.length; row += step) {
      const time = element('i', { textContent: `${(rows.times[row] / 1e6).toFixed(3)} s` });
      time.style.top = `${row * pitch}px`;
      parts.push(time);
    }
    // Replacing the cells loses the focus, so restore it afterward.
    const focused = document.activeElement?.id;
    by('cells').replaceChildren(...parts, ...rows.between(from, to).map((op) => this.cell(op)));
    if (focused && document.activeElement === document.body) document.getElementById(focused)?.focus({ preventScroll: true });
  }

  /**
   * @param {TimelineData['faults'][number]} fault
   * @param {number} from
   * @param {number} to
   */
  band(fault, from, to) {
    const [top, bottom] = [this.rows.rowAt(fault.from), this.rows.rowAt(fault.to)];
    if (bottom <= from || top >= to || top === bottom) return [];
    const name = fault.where ? `${fault.name}: ${fault.where}` : fault.name;
    const band = element('b', { title: name }, element('span', { textContent: name }));
    band.style.cssText = `top:${top * this.pitch}px;height:${(bottom - top) * this.pitch}px`;
    return [band];
  }

  /** @param {number} op */
  cell(op) {
    const { rows, pitch, data } = this;
    const { ops, index, first, last } = rows;
    const cell = element('a', {
      id: `i${index[op]}`,
      href: `#i${index[op]}`,
      className: `${data.outcomes[ops.o[op]]}${rows.wrong.includes(op) ? ' wrong' : ''}${op === this.target ? ' target' : ''}`,
      textContent: `${data.fs[ops.f[op]]} ${ops.v[op].slice(0, 100)}`,
    });
    const left = LEFT + this.column * rows.processes.indexOf(ops.p[op]);
    cell.style.cssText = `left:${left}px;width:${this.column - 5}px;top:${first[op] * pitch}px;`
      + `height:${Math.max(1, (last[op] - first[op] + 1) * pitch - 2)}px`;
    cell.onclick = (event) => {
      event.preventDefault();
      this.show(op);
    };
    return cell;
  }

  /**
   * Shows the details of an operation.
   * @param {number} op
   */
  explain(op) {
    const { rows, data } = this;
    const { ops } = rows;
    const index = numberOf({ index: rows.index[op], completion: rows.index[op] + ops.e[op] });
    const end = ops.l[op] < 0 ? 'never completed' : `${data.outcomes[ops.o[op]]} after ${milliseconds(ops.l[op])}`;
    const close = element('button', { textContent: '×', title: 'Close (Esc)', ariaLabel: 'Close', className: 'close' });
    close.onclick = () => { by('box').hidden = true; };
    by('box').replaceChildren(close,
      element('h2', { textContent: `Operation ${index}: ${data.fs[ops.f[op]]}` }),
      element('p', { textContent: `${this.nameOf(ops.p[op], ' on ')}, invoked at ${seconds(rows.time[op])}, ${end}` }),
      element('pre', { textContent: ops.v[op] }),
      data.messages ? element('a', { href: `messages.html#op=${index}`, textContent: 'Its messages in the player' }) : '');
    by('box').hidden = false;
  }
}

try {
  new Timeline(JSON.parse(await unpack('data')));
  document.documentElement.dataset.ready = 'true';
} catch (error) {
  by('count').textContent = `The timeline cannot be shown: ${error instanceof Error ? error.message : error}`;
  throw error;
}
