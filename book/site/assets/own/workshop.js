// The page on which readers write a node of their own, and have it judged by the official tests.

import { by, element } from '../../../../maelstrom/src/report/assets/cluster/dom.js';
import { Scene } from '../scene.js';
import { milliseconds } from '../verdict.js';
import { Editor, grammarProblem } from './editor.js';
import { programOf } from './nodes.js';
import { smallest } from './smaller.js';

/** @typedef {import('../clusters.js').Answer} Answer */
/** @typedef {import('../clusters.js').Question} Question */

/** @typedef {{ name: string, question: Omit<Question, 'challenge'>, targets: Record<string, number> }} Test */
/** @typedef {{ challenge: string, tests: Test[], start: string }} About */

/** The number of seeds that are tried at once. */
const SEEDS = 20;

/** The targets of Fly.io, with the figures that they limit. @type {Record<string, { text: string, names: string[], isLeast?: boolean, format: (value: number) => string }>} */
const TARGETS = {
  ok: { text: 'of the operations succeed', names: ['ok-fraction'], isLeast: true, format: (value) => `${+(value * 100).toFixed(2)} %` },
  msgs_per_op: { text: 'messages for each operation', names: ['messages-per-op'], format: (value) => `${+value.toFixed(2)}` },
  median: { text: 'until every node shows half of the values', names: ['stable-latency-median-ms', 'latency-median-ms'], format: milliseconds },
  max: { text: 'until every node shows all values', names: ['stable-latency-max-ms', 'latency-max-ms'], format: milliseconds },
};

export class Workshop {
  /**
   * @param {About} about
   * @param {import('../clusters.js').Clusters} clusters
   * @param {import('../clusters.js').Challenge} challenge
   */
  constructor(about, clusters, challenge) {
    this.about = about;
    this.clusters = clusters;
    this.challenge = challenge;
    this.editor = new Editor(about.challenge, about.start);
    this.test = about.tests[0];
    /** The question that the page shows. @type {Question} */
    this.question = this.official();
    this.scene = new Scene(challenge.requests, () => this.run(false));
    this.asked = 0;
    by('steps').replaceChildren(...about.tests.map((test) => {
      const button = element('button', { textContent: test.name, title: `Challenge ${test.name}` });
      button.onclick = () => this.choose(test);
      return button;
    }));
    by('run').onclick = () => this.run();
    by('seeds').onclick = () => this.trySeeds();
    by('smaller').onclick = () => this.shrink();
    by('reset').onclick = () => this.editor.reset();
    by('download').onclick = () => this.download();
    this.editor.field.addEventListener('keydown', (event) => {
      if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) this.run();
    });
    const hints = [...document.querySelectorAll('.hint')];
    by('hint').onclick = () => {
      const next = hints.find((hint) => /** @type {HTMLElement} */ (hint).hidden);
      if (next) /** @type {HTMLElement} */ (next).hidden = false;
      by('hint').hidden = hints.indexOf(/** @type {Element} */ (next)) === hints.length - 1;
    };
  }

  /** @returns {Question} */
  official() {
    return { challenge: this.challenge.name, own: true, seed: 1, ...this.test.question };
  }

  /** @param {Test} test */
  choose(test) {
    this.test = test;
    this.question = this.official();
    this.scene.commands.set('');
    return this.run();
  }

  /**
   * Runs the nodes, and shows what happened.
   * @param {boolean} [isOther]  whether the program or the test may be another one, and not only the commands
   */
  async run(isOther = true) {
    const number = ++this.asked;
    const source = this.editor.text;
    const problem = grammarProblem(source);
    this.editor.mark(problem ? [problem.line] : []);
    if (problem) {
      this.say(`Line ${problem.line}: ${problem.text}`, 'invalid');
      this.editor.go(problem.line);
      return;
    }
    this.say('The nodes run …');
    const question = { ...this.question, commands: this.scene.commands.lines };
    const answer = await this.clusters.ask(question, source);
    if (number === this.asked) this.show(answer, isOther);
  }

  /**
   * @param {Answer} answer
   * @param {boolean} isOther
   */
  show(answer, isOther) {
    if (answer.error !== undefined) {
      this.say(answer.error, 'invalid');
      return;
    }
    const { nodes, rate, latency_ms, seconds } = answer.setting;
    this.scene.show(answer, isOther, this.test.name);
    const faults = this.question.faults?.length ? `, ${this.question.faults.join(' and ')}` : '';
    by('summary').textContent = `${nodes} ${nodes > 1 ? 'nodes' : 'node'}, ${rate} operations a second for ${seconds} s, ${latency_ms} ms from node to node${faults}; seed ${answer.seed}`;
    by('smaller').hidden = answer.verdict === 'valid';
    this.showTargets(answer);
    this.showNotes(answer);
    document.documentElement.dataset.shown = `${this.test.name} ${this.asked}`;
  }

  /** Shows the figures beside the targets, and the way to the next challenge. @param {Answer} answer */
  showTargets({ verdict, figures }) {
    const rows = Object.entries(TARGETS).flatMap(([name, target]) => {
      const limit = this.test.targets[name];
      const value = target.names.map((figure) => figures.find((it) => it.name === figure)?.value).find((it) => it !== undefined);
      if (limit === undefined || value === undefined) return [];
      return [{ target, limit, value, isMet: target.isLeast ? value >= limit : value < limit }];
    });
    const isSolved = verdict === 'valid' && rows.every(({ isMet }) => isMet);
    const next = this.about.tests[this.about.tests.indexOf(this.test) + 1];
    const follow = element('button', { textContent: `Go on with ${next?.name}` });
    follow.onclick = () => this.choose(next);
    const solved = element('p', { className: 'solved' }, element('b', {}, `${this.test.name} is solved.`), ' ', ...(next ? [follow] : []));
    by('targets').replaceChildren(...(rows.length ? [element('table', {}, element('caption', {}, `What ${this.test.name} asks for`),
      ...rows.map(({ target, limit, value, isMet }) => element('tr', {}, element('td', {}, target.text),
        element('td', { className: 'n' }, `${target.isLeast ? 'at least' : 'less than'} ${target.format(limit)}`),
        element('td', { className: `n ${isMet ? 'met' : 'missed'}` }, target.format(value), isMet ? ' ✓' : ' ✗'))))] : []),
    ...(isSolved ? [solved] : []));
  }

  /** Shows what the nodes logged, each text once. @param {Answer} answer */
  showNotes({ notes = [] }) {
    /** @type {Map<string, { note: import('./nodes.js').Note, count: number }>} */
    const different = new Map();
    for (const note of notes) {
      const key = note.line ? `${note.line} ${note.text.slice(-60)}` : note.text;
      const known = different.get(key);
      if (known) known.count++;
      else different.set(key, { note, count: 1 });
    }
    this.editor.mark([...different.values()].flatMap(({ note }) => note.line ?? []));
    by('notes').hidden = notes.length === 0;
    by('notes').querySelector('ol')?.replaceChildren(...[...different.values()].slice(0, 30).map(({ note, count }) => {
      const { node, at, text, line } = note;
      const go = element('button', { textContent: `line ${line}` });
      go.onclick = () => this.editor.go(line ?? 1);
      return element('li', {}, element('span', { className: 'quiet' }, `${node} ${(at / 1e6).toFixed(3)} s `), ...(line ? [go, ' '] : []), text,
        ...(count > 1 ? [element('span', { className: 'quiet' }, ` and ${count - 1} more`)] : []));
    }));
  }

  /** Runs the same test from other seeds, and shows the first run that fails. */
  async trySeeds() {
    const number = ++this.asked;
    for (let seed = 1; seed <= SEEDS; seed++) {
      this.say(`Seed ${seed} of ${SEEDS} …`);
      const answer = await this.clusters.ask({ ...this.question, seed, brief: true }, this.editor.text);
      if (number !== this.asked) return;
      if (answer.verdict !== 'valid') {
        this.question = { ...this.question, seed };
        await this.run();
        return;
      }
    }
    this.say(`Valid from ${SEEDS} seeds.`, 'valid');
  }

  /** Looks for the smallest run that fails like this one. */
  async shrink() {
    const number = ++this.asked;
    this.say('Looking for a smaller run that fails in the same way, and in which a correct node does not …');
    const source = this.editor.text;
    const { own: _, ...question } = this.question;
    const found = await smallest(question, (smaller) => this.clusters.ask({ ...smaller, own: true }, source), (smaller) => this.clusters.ask(smaller));
    if (number !== this.asked) return;
    this.question = { ...found, own: true };
    await this.run();
  }

  /** Saves the node as a program for Node.js. */
  download() {
    const program = `#!/usr/bin/env node\n${programOf(this.editor.text, RUNTIME)}`;
    const address = URL.createObjectURL(new Blob([program], { type: 'text/javascript' }));
    element('a', { href: address, download: `${this.challenge.name}.js` }).click();
    URL.revokeObjectURL(address);
  }

  /**
   * @param {string} text
   * @param {string} [verdict]
   */
  say(text, verdict) {
    by('verdict').replaceChildren(element('p', { className: verdict === 'invalid' ? 'problem' : '' }, text));
  }
}
