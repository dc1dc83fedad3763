// What people do to a simulated run. A run follows from its seed and its commands, so each command is a line more in the
// question, and the answer is the whole run anew. What was before a command stays as it was: so the time stays, too, and a
// command can be moved or taken back as well as given.
//
//     new Steering(player, ask, { seed: 3 });
//
// `ask` may be a request to a server or to a worker. This module does not know.

import { by, element } from '../cluster/dom.js';
import { sides } from '../cluster/sides.js';
import { stopOf } from '../cluster/spots.js';
import { Marks } from './marks.js';

/** @typedef {import('./player.js').Player} Player */
/** @typedef {import('./selection.js').Selected} Selected */
/** @typedef {import('./load.js').RunData} RunData */

/**
 * A command as in `schedule.jsonl`.
 * @typedef {{ do: string, at: number } & Record<string, unknown>} Command
 */

/**
 * What runs are asked for with.
 * @typedef {{ commands?: string, seconds?: number, seed?: number } & Record<string, unknown>} Question
 */

/**
 * @typedef {object} Answer
 * @property {RunData} run
 * @property {string[]} bodies
 * @property {string} verdict
 * @property {string | null} explanation
 * @property {string} [error]  why there is no run
 */

/** What the panel says while nothing is selected. */
const HINT = 'Kill, pause or cut off a node. Deliver, hold or drop a message in flight. Drag across the picture to partition the network.';

/** The longest main phase that is asked for, in seconds. */
const SECONDS_MAX = 120;

export class Steering {
  /**
   * @param {Player} player
   * @param {(question: Question) => Promise<Answer>} ask
   * @param {Question} question  what stays the same
   */
  constructor(player, ask, question) {
    this.player = player;
    this.ask = ask;
    this.question = question;
    /** What was done, in the order of time. @type {Command[]} */
    this.commands = parse(question.commands ?? '');
    /** The lists of commands before the last changes, and those that were taken back. @type {Command[][]} */
    this.before = [];
    /** @type {Command[][]} */
    this.after = [];
    /** The commands before one of them was dragged. @type {Command[] | undefined} */
    this.settled = undefined;
    /** The answer that is awaited. @type {Promise<void> | null} */
    this.awaited = null;
    this.isChanged = false;
    /** Whether the awaited run follows from a moved command, which a new time scale would pull away from the pointer. */
    this.keepsScale = false;
    const onMove = (/** @type {Command[]} */ commands, /** @type {boolean} */ isFinal) => {
      this.keepsScale = true;
      this.change(commands, isFinal);
    };
    this.marks = new Marks(by('commands'), player.span, onMove, (at) => player.playback.seek(at * 1e6));
    player.selection.actions = (selected) => this.actionsFor(selected);
    player.playback.onEnd = () => this.goOn();
    player.onSpan = () => this.marks.draw(this.commands);
    by('steer').hidden = by('commands').hidden = false;
    this.listen();
    this.marks.draw(this.commands);
    player.selection.write();
  }

  listen() {
    const { player } = this;
    const nodes = () => player.recording.named('node');
    by('split').onclick = () => this.give({ do: 'cut', groups: [nodes().slice(0, nodes().length >> 1), nodes().slice(nodes().length >> 1)] });
    by('heal').onclick = () => this.give({ do: 'heal' });
    by('lose').onclick = () => this.give({ do: 'lose', share: this.isOn('loss') ? 0 : 0.1 });
    by('undo').onclick = () => this.step(this.before, this.after);
    by('redo').onclick = () => this.step(this.after, this.before);
    by('seed').onclick = () => this.reseed();
    by('ended').onclick = () => {
      by('wrong').hidden = false;
      player.wrong.show(0);
    };
    player.scene.cluster.reactions.onCut = (side, rest) => this.give({ do: 'cut', groups: [side, rest] });
    this.showButtons();
  }

  /** @param {string} fault */
  isOn(fault) {
    return this.player.recording.faultsAt(this.player.clock.now).some(({ name }) => name === fault);
  }

  /**
   * Does something to the cluster at the moment that is shown.
   * @param {{ do: string } & Record<string, unknown>} command
   */
  give(command) {
    // Not after the moment that is shown, so that it shows the effect.
    const at = Math.floor(Math.max(0, this.player.clock.now)) / 1e6;
    return this.change([...this.commands, { at, ...command }]);
  }

  /**
   * Sends a node a request at the moment that is shown. Returns the body of the reply, or why there is none.
   * @param {string} node
   * @param {unknown} body
   */
  async request(node, body) {
    const at = Math.floor(this.player.clock.now);
    await this.give({ do: 'request', node, body });
    const { messages } = this.player.recording;
    const isAsked = (/** @type {string} */ text) => {
      const { msg_id: _, ...rest } = JSON.parse(text);
      return JSON.stringify(rest, Object.keys(rest).sort()) === JSON.stringify(body, Object.keys(rest).sort());
    };
    const sent = messages.find((message) => message.sent >= at - 1 && message.to === node && message.operation !== undefined && isAsked(message.body));
    const reply = sent && messages.find((message) => message.sent >= sent.sent && message.from === node && message.to === sent.from);
    return reply ? JSON.parse(reply.body) : { error: sent ? `${node} does not answer in this run` : `${node} cannot be asked now` };
  }

  /**
   * Sets what happens to the cluster, and asks what becomes of it.
   * @param {Command[]} commands
   * @param {boolean} [isFinal]  whether it can be taken back
   */
  change(commands, isFinal = true) {
    if (isFinal) {
      this.before.push(this.settled ?? this.commands);
      this.after = [];
      this.settled = undefined;
    } else this.settled ??= this.commands;
    this.commands = [...commands].sort((a, b) => a.at - b.at);
    return this.compute();
  }

  /**
   * Takes the last change back, or makes it again.
   * @param {Command[][]} from
   * @param {Command[][]} to
   */
  step(from, to) {
    const commands = from.pop();
    if (!commands) return;
    to.push(this.commands);
    this.commands = commands;
    this.compute();
  }

  /** Tries other random draws: other latencies, other election timeouts, other operations. */
  reseed() {
    this.question = { ...this.question, seed: (Number(this.question.seed) || 1) + 1 };
    this.compute();
  }

  /** Asks for a longer run, since this one is over. */
  async goOn() {
    const seconds = Math.min(SECONDS_MAX, 2 * (this.question.seconds ?? Math.ceil(this.player.recording.end / 1e6)));
    if (seconds === this.question.seconds) return;
    this.question = { ...this.question, seconds };
    await this.compute();
    this.player.playback.play(true);
  }

  /** Asks for the run. While an answer is awaited nothing else is asked, and the latest question is never left out. */
  compute() {
    this.isChanged = true;
    this.marks.draw(this.commands);
    this.showButtons();
    this.awaited ??= this.computeAll().finally(() => (this.awaited = null));
    return this.awaited;
  }

  async computeAll() {
    while (this.isChanged) {
      this.isChanged = false;
      const commands = this.commands.map((command) => JSON.stringify(command)).join('\n');
      const answer = await this.ask({ ...this.question, commands });
      if (!this.isChanged) this.take(answer);
    }
  }

  /** @param {Answer} answer */
  take({ run, bodies, verdict, explanation, error }) {
    if (error) {
      by('ended').className = 'verdict unknown';
      by('ended').textContent = error;
      return;
    }
    this.player.replace(run, bodies, this.keepsScale);
    this.keepsScale = false;
    this.judge({ run, bodies, verdict, explanation });
  }

  /**
   * Shows the verdict. What is wrong is told when it is asked for: it would cover what is being done.
   * @param {Answer} answer
   */
  judge({ run, verdict, explanation }) {
    const ended = by('ended');
    by('wrong').hidden = true;
    const name = run.findings[0]?.anomaly;
    ended.className = `verdict ${verdict}`;
    ended.textContent = verdict === 'valid' ? 'valid' : `${verdict}${name ? `: ${name}` : ''}`;
    ended.title = explanation?.split('\n')[0] ?? '';
    /** @type {HTMLButtonElement} */ (ended).disabled = !run.findings.length;
  }

  showButtons() {
    /** @type {HTMLButtonElement} */ (by('undo')).disabled = !this.before.length;
    /** @type {HTMLButtonElement} */ (by('redo')).disabled = !this.after.length;
  }

  /**
   * Returns what can be done to the selected node or message.
   * @param {Selected} selected
   * @returns {Node[]}
   */
  actionsFor({ node, message, link, operation }) {
    if (!node && !message && !link && !operation) return [element('p', {}, HINT)];
    const { recording, clock } = this.player;
    const nodes = recording.named('node');
    const faults = recording.faultsAt(clock.now);
    /** @type {[string, { do: string } & Record<string, unknown>][]} */
    let actions = [];
    if (node && nodes.includes(node)) {
      const stop = stopOf(node, faults);
      const rest = nodes.filter((other) => other !== node);
      actions = stop === 'killed' ? [['Restart', { do: 'restart', node }]]
        : [stop ? ['Resume', { do: 'resume', node }] : ['Pause', { do: 'pause', node }], ['Kill', { do: 'kill', node }]];
      if (rest.length && sides(nodes, faults).length === 1) actions.push(['Cut off', { do: 'cut', groups: [[node], rest] }]);
    } else if (link?.every((end) => nodes.includes(end))) {
      actions = [['Cut', { do: 'cut', groups: [[link[0]], [link[1]]] }]];
    } else if (message && message.sent <= clock.now && clock.now < message.ended && [message.from, message.to].every((end) => recording.endpoint(end).role !== 'client')) {
      const { from, to } = message;
      // Numbers of messages change with the commands before them; places on a link do so less.
      const nth = recording.messages.slice(0, recording.placeOf(message.id) + 1).filter((other) => other.from === from && other.to === to).length;
      const named = { from, to, nth };
      actions = [['Deliver now', { do: 'deliver', message: named }], ['Hold', { do: 'hold', message: named }], ['Drop', { do: 'drop', message: named }]];
    }
    const buttons = actions.map(([textContent, command]) => element('button', { textContent, onclick: () => this.give(command) }));
    return buttons.length ? [element('p', { className: 'row-of-buttons does' }, ...buttons)] : [];
  }
}

/**
 * Reads the lines of a schedule.
 * @param {string} lines
 * @returns {Command[]}
 */
function parse(lines) {
  return lines.split('\n').filter((line) => line.trim()).map((line) => JSON.parse(line));
}

