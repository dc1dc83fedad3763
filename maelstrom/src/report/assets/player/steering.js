// Lets the user inject faults and requests into a simulated run. The seed and the commands determine a run, so every
// change to the commands recomputes the whole run. Everything before the changed command stays the same, so the player
// keeps its current time, and commands can be moved or undone.
//
//     new Steering(player, ask, { seed: 3 });
//
// `ask` computes a run, for example on a server or in a worker.

import { by, element } from '../cluster/dom.js';
import { parseExact } from '../cluster/json.js';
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
 * The parameters of a simulated run.
 * @typedef {{ commands?: string, seconds?: number, seed?: number } & Record<string, unknown>} Question
 */

/**
 * @typedef {object} Answer
 * @property {RunData} run
 * @property {string[]} bodies
 * @property {string} verdict
 * @property {string | null} explanation
 * @property {string | null} [crashed]  the node whose crash aborted the run
 * @property {{ node: string, body: unknown, reason: string }[]} [omitted]  the requests that the run leaves out
 * @property {string} [error]  set if the run could not be computed
 */

/** The help that the details panel shows while nothing is selected. */
const HINT = 'Kill, pause or cut off a node. Deliver, hold or drop a message in flight. Drag across the picture to partition the network.';

/** The maximum duration to which the run's main phase is extended, in seconds. */
const SECONDS_MAX = 120;

export class Steering {
  /**
   * @param {Player} player
   * @param {(question: Question) => Promise<Answer>} ask
   * @param {Question} question  the initial parameters
   */
  constructor(player, ask, question) {
    this.player = player;
    this.ask = ask;
    this.question = question;
    /** The user's commands, sorted by time. @type {Command[]} */
    this.commands = parse(question.commands ?? '');
    /** The undo stack of command lists. @type {Command[][]} */
    this.before = [];
    /** The redo stack. @type {Command[][]} */
    this.after = [];
    /** The commands as they were before the current drag. @type {Command[] | undefined} */
    this.settled = undefined;
    /** The state that belongs to the run on the screen. A failed computation returns to it. */
    this.shown = this.snapshot();
    /** What is known about the run on the screen beside its recording. @type {Partial<Answer>} */
    this.answer = {};
    /** Called when the commands or the run have changed. */
    this.onChange = () => {};
    /** The computation in progress, if any. @type {Promise<string | undefined> | null} */
    this.awaited = null;
    this.isChanged = false;
    /**
     * Whether to keep the time axis for the next run. Rescaling it would pull a dragged marker away from the pointer.
     */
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
    this.showCommands();
    player.selection.write();
  }

  snapshot() {
    return { question: this.question, commands: this.commands, before: [...this.before], after: [...this.after] };
  }

  listen() {
    const { player } = this;
    const nodes = () => player.recording.named('node');
    by('split').onclick = () => this.give({ do: 'cut', groups: [nodes().slice(0, nodes().length >> 1), nodes().slice(nodes().length >> 1)] });
    by('heal').onclick = () => this.give({ do: 'heal' });
    by('lose').onclick = () => this.give({ do: 'lose', share: this.isLosing() ? 0 : 0.1 });
    by('undo').onclick = () => this.step(this.before, this.after);
    by('redo').onclick = () => this.step(this.after, this.before);
    by('seed').onclick = () => this.reseed();
    by('ended').onclick = () => this.showFailure();
    player.scene.cluster.reactions.onCut = (side, rest) => this.give({ do: 'cut', groups: [side, rest] });
  }

  /** Returns whether a command makes the network lose messages now. A command cannot end the loss of a nemesis. */
  isLosing() {
    const latest = this.commands.findLast((command) => command.at * 1e6 <= this.player.clock.now + 1 && ['lose', 'heal'].includes(command.do));
    return Number(latest?.share) > 0;
  }

  /** Shows the crashed node, or else the first anomaly. */
  showFailure() {
    const { playback, recording, selection, wrong } = this.player;
    const { crashed } = this.answer;
    if (crashed) {
      playback.seek(recording.end);
      selection.select({ node: crashed });
      by('details').scrollIntoView({ block: 'nearest' });
    }
    by('wrong').hidden = !wrong.findings.length;
    if (!crashed) wrong.show(0);
    else wrong.describe(0);
  }

  /**
   * Adds a command at the player's current time.
   * @param {{ do: string } & Record<string, unknown>} command
   */
  give(command) {
    // Round down, so that the command has already taken effect at the current time.
    const at = Math.floor(Math.max(0, this.player.clock.now)) / 1e6;
    return this.change([...this.commands, { at, ...command }]);
  }

  /** Returns the requests among the commands. Those that the run on the screen includes have their reply, as JSON. */
  exchanges() {
    return this.commands.filter((command) => command.do === 'request').map((command) => ({
      node: String(command.node),
      body: /** @type {Record<string, unknown>} */ (command.body),
      reply: this.shown.commands.includes(command) ? this.replyTo(command) : undefined,
    }));
  }

  /**
   * Returns the body of the reply to a request as JSON, or an error if there is no reply.
   * @param {Command} request
   */
  replyTo({ at, node, body }) {
    const { messages } = this.player.recording;
    const asked = canonical(JSON.stringify(body));
    const omitted = this.answer.omitted?.find((request) => request.node === node && canonical(JSON.stringify(request.body)) === asked);
    if (omitted) return JSON.stringify({ error: `left out, because ${omitted.reason}` });
    const sent = messages.find((message) =>
      message.sent >= Math.round(at * 1e6) - 1 && message.to === node && message.operation !== undefined && canonical(message.body) === asked);
    const reply = sent && messages.find((message) => message.sent >= sent.sent && message.from === node && message.to === sent.from);
    return reply?.body ?? JSON.stringify({ error: sent ? `${node} does not answer in this run` : `${node} cannot be asked now` });
  }

  /**
   * Replaces the commands, and recomputes the run.
   * @param {Command[]} commands
   * @param {boolean} [isFinal]  false during a drag, whose intermediate positions are not undo steps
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
   * Undoes or redoes a change, by restoring the commands on top of `from` and saving the current ones on `to`.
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

  /**
   * Switches to a run that was changed elsewhere.
   * @param {Question} question
   */
  adopt(question) {
    const commands = parse(question.commands ?? '');
    // Undoing an earlier change would discard the new commands.
    if (JSON.stringify(commands) !== JSON.stringify(this.commands)) Object.assign(this, { commands, before: [], after: [] });
    this.question = question;
    return this.compute();
  }

  /** Switches to the next seed, which changes the latencies, election timeouts and operations. */
  reseed() {
    this.question = { ...this.question, seed: (Number(this.question.seed) || 1) + 1 };
    this.compute();
  }

  /** Doubles the run's duration, up to `SECONDS_MAX`, and resumes playback. */
  async goOn() {
    const seconds = Math.min(SECONDS_MAX, 2 * (this.question.seconds ?? Math.ceil(this.player.recording.end / 1e6)));
    if (seconds === this.question.seconds || this.answer.crashed) return;
    this.question = { ...this.question, seconds };
    const error = await this.compute();
    if (!error) this.player.playback.play(true);
  }

  /**
   * Recomputes the run. Only one computation runs at a time, and any changes in the meantime trigger one more. If the
   * computation fails, reverts the changes and returns the error.
   */
  compute() {
    this.isChanged = true;
    this.showCommands();
    this.awaited ??= this.computeAll().finally(() => (this.awaited = null));
    return this.awaited;
  }

  async computeAll() {
    let answer;
    do {
      this.isChanged = false;
      const commands = this.commands.map((command) => JSON.stringify(command)).join('\n');
      answer = await this.ask({ ...this.question, commands });
    } while (this.isChanged);
    if (answer.error) {
      Object.assign(this, this.shown);
      this.showError(answer.error);
    } else {
      this.player.replace(answer.run, answer.bodies, this.keepsScale);
      this.judge(answer);
    }
    this.keepsScale = false;
    this.shown = this.snapshot();
    this.showCommands();
    return answer.error;
  }

  /**
   * Shows an error in place of the verdict.
   * @param {string} error
   */
  showError(error) {
    Object.assign(by('ended'), { className: 'verdict unknown', textContent: error, title: '', disabled: true });
  }

  /**
   * Shows the verdict. The anomaly panel would get in the way, so it opens only when the user clicks the verdict.
   * @param {Answer} answer
   */
  judge(answer) {
    const { run, verdict, explanation, crashed } = answer;
    const { recording, selection } = this.player;
    this.answer = answer;
    // The crash is the run's last event, and the history has no entry for it.
    if (crashed) recording.add({ faults: [{ name: 'crash', from: recording.end, to: recording.end + 1, nodes: [crashed], place: crashed }] });
    if (crashed && this.player.clock.now > recording.end) this.player.playback.seek(recording.end);
    const ended = by('ended');
    by('wrong').hidden = true;
    const name = crashed ? `${crashed} crashed` : run.findings[0]?.anomaly;
    ended.className = `verdict ${verdict}`;
    ended.textContent = verdict === 'valid' ? 'valid' : `${verdict}${name ? `: ${name}` : ''}`;
    ended.title = explanation?.split('\n')[0] ?? '';
    /** @type {HTMLButtonElement} */ (ended).disabled = !name;
    selection.write();
  }

  /** Returns the reason for the verdict if the anomaly panel does not have it, such as a crashed node's last output. */
  reason() {
    const { run, verdict, explanation, crashed } = this.answer;
    const isNeeded = crashed || (verdict !== 'valid' && !run?.findings.length);
    return explanation && isNeeded ? [element('pre', { className: 'why' }, explanation)] : [];
  }

  showCommands() {
    this.marks.draw(this.commands);
    this.onChange();
    /** @type {HTMLButtonElement} */ (by('undo')).disabled = !this.before.length;
    /** @type {HTMLButtonElement} */ (by('redo')).disabled = !this.after.length;
  }

  /**
   * Returns the command buttons for the selected node, link or message, or a hint if nothing is selected.
   * @param {Selected} selected
   * @returns {Node[]}
   */
  actionsFor({ node, message, link, operation }) {
    if (!node && !message && !link && !operation) return [...this.reason(), element('p', {}, HINT)];
    const { recording, clock } = this.player;
    const nodes = recording.named('node');
    const faults = recording.faultsAt(clock.now);
    /** @type {[string, { do: string } & Record<string, unknown>][]} */
    let actions = [];
    if (node && nodes.includes(node)) {
      const stop = stopOf(node, faults);
      if (stop === 'crashed') return this.reason();
      const rest = nodes.filter((other) => other !== node);
      actions = stop === 'killed' ? [['Restart', { do: 'restart', node }]]
        : [stop ? ['Resume', { do: 'resume', node }] : ['Pause', { do: 'pause', node }], ['Kill', { do: 'kill', node }]];
      if (rest.length && sides(nodes, faults).length === 1) actions.push(['Cut off', { do: 'cut', groups: [[node], rest] }]);
    } else if (link?.every((end) => nodes.includes(end))) {
      actions = [['Cut', { do: 'cut', groups: [[link[0]], [link[1]]] }]];
    } else if (message && message.sent <= clock.now && clock.now < message.ended && [message.from, message.to].every((end) => recording.endpoint(end).role !== 'client')) {
      const { from, to } = message;
      // Identify the message by its position on its link. Its ID is more likely to change with earlier commands.
      const nth = recording.messages.slice(0, recording.placeOf(message.id) + 1).filter((other) => other.from === from && other.to === to).length;
      const named = { from, to, nth };
      actions = [['Deliver now', { do: 'deliver', message: named }], ['Hold', { do: 'hold', message: named }], ['Drop', { do: 'drop', message: named }]];
    }
    const buttons = actions.map(([textContent, command]) => element('button', { textContent, onclick: () => this.give(command) }));
    return buttons.length ? [element('p', { className: 'row-of-buttons does' }, ...buttons)] : [];
  }
}

/**
 * Parses a schedule, which has one JSON command per line.
 * @param {string} lines
 * @returns {Command[]}
 */
function parse(lines) {
  return lines.split('\n').filter((line) => line.trim()).map((line) => ({ ...JSON.parse(line), body: parseExact(line).body }));
}

/**
 * Returns a text that is the same for bodies that differ only in notation, order of fields and `msg_id`.
 * @param {string} text  a body, which the recording may have shortened
 */
function canonical(text) {
  try {
    const { msg_id: _, ...fields } = JSON.parse(text);
    return JSON.stringify(fields, (_name, value) =>
      (value?.constructor === Object ? Object.fromEntries(Object.keys(value).toSorted().map((key) => [key, value[key]])) : value));
  } catch {
    return text;
  }
}

