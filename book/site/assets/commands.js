// What the reader does to the cluster: commands at moments of the run, as lines of a schedule.

import { by, element } from '../../../maelstrom/src/report/assets/cluster/dom.js';
import { Marks } from '../../../maelstrom/src/report/assets/player/marks.js';
import { parseCommands } from './edits.js';

/** @typedef {import('./clusters.js').Spec} Spec */

/**
 * A command; see `eddy_harness::steering`.
 * @typedef {{ at: number, do: string, node?: string, groups?: string[][], body?: object }} Command
 */

/** The time between two questions while a command is dragged, in milliseconds. */
const DRAGGED_MS = 150;
/** Values given by hand begin here: the book's longest load has 30,000 operations, whose values stay below. */
const FIRST_NEW = 100_001;
/** With more rows of markers, the cluster and the verdict do not fit on a phone together. The list has every command. */
const MARK_ROWS_MAX = 3;

export class Commands {
  /**
   * @param {() => number} now  the moment that is shown, in seconds
   * @param {() => void} onChange
   */
  constructor(now, onChange) {
    this.now = now;
    this.onChange = onChange;
    /** @type {Command[]} */
    this.list = [];
    /** @type {string[]} */
    this.nodes = [];
    /** @type {Spec[]} */
    this.specs = [];
    this.next = FIRST_NEW;
    /** The commands above the bar of time. @type {Marks | undefined} */
    this.marks = undefined;
    this.draggedAt = 0;
    /** What the run on the page made of the commands. @type {Pick<import('./edits.js').Edit, 'ignored' | 'repairs'>} */
    this.edit = { ignored: new Map(), repairs: [] };
    by('break').onclick = ({ target }) => {
      const what = target instanceof HTMLElement ? target.dataset.do : undefined;
      if (what) this.give(what);
    };
  }

  /**
   * Shows the commands above the bar of time, where they can be dragged.
   * @param {import('./stage.js').Stage} stage
   */
  mark(stage) {
    this.marks = new Marks(by('marks'), stage.span, (commands, isFinal) => this.drag(commands, isFinal), (at) => stage.seek(at * 1e6), MARK_ROWS_MAX);
    stage.onSpan = () => this.drawMarks();
  }

  drawMarks() {
    this.marks?.draw(this.list, this.edit.repairs);
  }

  /**
   * Shows which commands had no effect, and what the simulator did without a command.
   * @param {import('./edits.js').Edit} edit
   */
  show(edit) {
    this.edit = edit;
    this.write();
    const notes = [...edit.ignored].map(([command, reason]) => `“${textOf(command)}” had no effect: ${reason}.`);
    if (edit.repairs.length) {
      notes.push(`Every fault ends before the final reads, so the simulator added ${edit.repairs.map((repair) => `“${textOf(repair)}”`).join(', ')}.`);
    }
    by('effects').textContent = notes.join(' ');
  }

  /**
   * @param {Command[]} commands
   * @param {boolean} isFinal
   */
  drag(commands, isFinal) {
    this.list = [...commands].sort((a, b) => a.at - b.at);
    this.write();
    const now = performance.now();
    if (!isFinal && now - this.draggedAt < DRAGGED_MS) return;
    this.draggedAt = now;
    this.onChange();
  }

  /**
   * Takes the lines of a schedule in place of all commands.
   * @param {string} lines
   */
  set(lines) {
    this.list = parseCommands(lines);
    this.write();
  }

  /**
   * Offers the nodes and the requests of a cluster.
   * @param {string[]} nodes
   * @param {Spec[]} specs
   */
  offer(nodes, specs) {
    const [node, request] = [by('node'), by('request')].map((select) => /** @type {HTMLSelectElement} */ (select));
    const chosen = node.value || nodes[1] || nodes[0];
    [this.nodes, this.specs] = [nodes, specs];
    node.replaceChildren(...nodes.map((name) => element('option', { selected: name === chosen }, name)));
    const chosenRequest = request.selectedIndex;
    request.replaceChildren(...specs.map(({ request: { type } }, i) => element('option', { value: `${i}`, selected: i === chosenRequest }, `${type}`)));
    for (const button of by('break').querySelectorAll('[data-do=cut], [data-do=heal]')) /** @type {HTMLElement} */ (button).hidden = nodes.length < 2;
  }

  /** @param {string} name */
  select(name) {
    if (this.nodes.includes(name)) /** @type {HTMLSelectElement} */ (by('node')).value = name;
  }

  /** @param {string} what */
  give(what) {
    const node = /** @type {HTMLSelectElement} */ (by('node')).value;
    const half = Math.ceil(this.nodes.length / 2);
    if (what === 'cut') this.add({ do: what, groups: [this.nodes.slice(0, half), this.nodes.slice(half)] });
    else if (what === 'heal') this.add({ do: what });
    else if (what === 'request') this.add({ do: what, node, body: this.body() });
    else this.add({ do: what, node });
  }

  /** Returns the chosen request, with values that nobody has used. */
  body() {
    const { request, fields } = this.specs[Number(/** @type {HTMLSelectElement} */ (by('request')).value)];
    /** @type {Record<string, unknown>} */
    const body = { ...request };
    for (const { name, new: isNew } of fields) {
      if (isNew) body[name] = typeof body[name] === 'string' ? `${body[name]}${this.next++}` : this.next++;
    }
    return body;
  }

  /** @param {Omit<Command, 'at'>} command */
  add(command) {
    const added = { at: Number(this.now().toFixed(3)), ...command };
    if (this.marks) this.marks.held = added;
    this.list.push(added);
    this.list.sort((a, b) => a.at - b.at);
    this.changed();
  }

  changed() {
    this.write();
    this.onChange();
  }

  /** Lists the commands; each can be taken back. */
  write() {
    this.drawMarks();
    by('commands').replaceChildren(...this.list.map((command) => {
      const text = textOf(command);
      const back = element('button', { textContent: '✕', title: 'Remove', ariaLabel: `Remove ${text}` });
      back.onclick = () => {
        this.list = this.list.filter((other) => other !== command);
        this.changed();
      };
      return element('li', { className: this.edit.ignored.has(command) ? 'ignored' : '' }, element('span', {}, text), back);
    }));
  }
}

/** @param {Command} command */
function textOf(command) {
  return `${command.at.toFixed(1)} s: ${wordsOf(command)}`;
}

/** @param {Command} command */
function wordsOf({ do: what, node, groups, body }) {
  if (what === 'cut') return `partition ${(groups ?? []).map((group) => group.join(' ')).join(' | ')}`;
  if (what === 'request') {
    const { type, ...fields } = /** @type {Record<string, unknown>} */ (body ?? {});
    return `${type} ${Object.values(fields).map((value) => JSON.stringify(value)).join(' ')} to ${node}`;
  }
  return node ? `${what} ${node}` : what;
}
