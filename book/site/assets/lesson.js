// A lesson with its cluster: selecting a step changes the program, and a command changes the future.

import { by, element } from '../../../maelstrom/src/report/assets/cluster/dom.js';
import { Scene } from './scene.js';
import { compare } from './verdict.js';

/** @typedef {import('./clusters.js').Answer} Answer */
/** @typedef {import('./clusters.js').Clusters} Clusters */
/** @typedef {import('./clusters.js').Challenge} Challenge */
/** @typedef {import('./clusters.js').Question} Question */

/**
 * What the page knows of its lesson.
 * @typedef {{ challenge: string, step?: string, runs: (Omit<Question, 'challenge'> & { step: string })[] }} About
 */

/** How long a run goes on after the last command, in seconds, so that its effect can be seen. */
const AFTER = 6;
/** The longest run, in seconds. */
const SECONDS_MAX = 120;
/** Runs with more messages are not repeated for all steps. */
const COMPARED_MAX = 4000;

export class Lesson {
  /**
   * @param {About} about
   * @param {Clusters} clusters
   * @param {Challenge} challenge
   */
  constructor(about, clusters, challenge) {
    this.about = about;
    this.clusters = clusters;
    this.challenge = challenge;
    const wanted = new URLSearchParams(location.search).get('step') ?? about.step;
    const steps = challenge.steps.map(({ name }) => name);
    /** The question beside its commands. @type {Question} */
    this.question = { challenge: challenge.name, step: wanted && steps.includes(wanted) ? wanted : steps[0] };
    this.scene = new Scene(challenge.requests, () => this.ask(false));
    this.asked = 0;
    this.offerSteps();
    for (const button of document.querySelectorAll('button.run[data-run]')) {
      /** @type {HTMLElement} */ (button).onclick = () => this.repeat(Number(/** @type {HTMLElement} */ (button).dataset.run));
    }
    document.addEventListener('keydown', (event) => {
      const isFree = !(event.target instanceof Element && event.target.closest('button, select, input, summary, a, [role=button]'));
      const { stage } = this.scene;
      if (event.key !== ' ' || !isFree || !stage) return;
      event.preventDefault();
      stage.play(!stage.clock.isPlaying);
    });
  }

  /** Makes a button for each step, above the cluster and at the heading of the step's section. */
  offerSteps() {
    const headings = [...document.querySelectorAll('article h2')];
    const { steps } = this.challenge;
    by('steps').hidden = steps.length < 2;
    by('steps').replaceChildren(...steps.map(({ name, summary }) => {
      const heading = headings.find(({ textContent }) => nameOf(textContent ?? '') === name);
      const choose = (/** @type {boolean} */ scrolls) => {
        this.choose(name);
        if (scrolls && matchMedia('(min-width: 62rem)').matches) heading?.scrollIntoView({ block: 'start' });
      };
      if (heading) {
        const run = element('button', { className: 'run', textContent: 'Run it', title: `Runs ${name} here` });
        run.onclick = () => choose(false);
        heading.append(' ', run);
      }
      const button = element('button', { textContent: name, title: summary });
      button.dataset.step = name;
      button.onclick = () => choose(true);
      return button;
    }));
  }

  /**
   * Runs another step, with the same load and the same commands.
   * @param {string} step
   */
  choose(step) {
    this.question = { ...this.question, step };
    return this.ask(true);
  }

  /**
   * Repeats a run that the text speaks about.
   * @param {number} number
   */
  repeat(number) {
    const { commands = '', ...run } = this.about.runs[number];
    this.question = { challenge: this.challenge.name, ...run };
    this.scene.commands.set(commands);
    by('stage').scrollIntoView({ block: 'nearest' });
    return this.ask(true);
  }

  /**
   * Asks what happens, and shows it.
   * @param {boolean} isOther  whether the cluster is another one
   */
  async ask(isOther) {
    const number = ++this.asked;
    const last = Math.max(0, ...this.scene.commands.list.map(({ at }) => at));
    const step = this.challenge.steps.find(({ name }) => name === this.question.step);
    const usual = this.question.seconds ?? step?.setting.seconds ?? 0;
    const seconds = Math.min(SECONDS_MAX, Math.max(usual, Math.ceil(last + AFTER)));
    /** @type {Question} */
    const question = { ...this.question, seconds, commands: this.scene.commands.lines };
    const answer = await this.clusters.ask(question);
    if (number !== this.asked) return;
    if (answer.error !== undefined) {
      by('verdict').textContent = `This cannot run: ${answer.error}`;
      return;
    }
    this.show(answer, isOther);
    await this.compare(question, answer, number);
  }

  /**
   * @param {Answer} answer
   * @param {boolean} isOther
   */
  show(answer, isOther) {
    const { name, steps } = this.challenge;
    const { nodes, rate, latency_ms } = answer.setting;
    this.scene.show(answer, isOther, answer.step);
    const summary = steps.find((step) => step.name === answer.step)?.summary ?? '';
    by('summary').replaceChildren(element('b', {}, steps.length > 1 ? answer.step : name), ` ${summary}. `,
      element('span', { className: 'quiet' }, `${nodes} ${nodes > 1 ? 'nodes' : 'node'}, ${rate} operations a second, ${latency_ms} ms from node to node`));
    document.documentElement.dataset.shown = `${answer.step} ${this.asked}`;
  }

  /**
   * Asks the same of every step.
   * @param {Question} question
   * @param {Answer} answer
   * @param {number} number
   */
  async compare(question, answer, number) {
    const isSmall = answer.bodies.length <= COMPARED_MAX;
    const answers = [];
    for (const { name } of isSmall ? this.challenge.steps : []) {
      answers.push(name === answer.step ? answer : await this.clusters.ask({ ...question, step: name }));
      if (number !== this.asked) return;
    }
    compare(answers.filter(({ error }) => error === undefined), answer.step, (step) => this.choose(step));
    document.documentElement.dataset.compared = `${number}`;
  }
}

/**
 * Returns the name of the step that a heading such as `2. Retry` is about.
 * @param {string} heading
 */
function nameOf(heading) {
  return heading.replace(/^\d+\.\s*/, '').trim().toLowerCase().replace(/\s+/g, '-');
}
