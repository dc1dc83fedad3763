// A lesson with its cluster. Buttons select a step and a scenario, and the reader's commands change the scenario.

import { by, element } from '../../../maelstrom/src/report/assets/cluster/dom.js';
import { Runs } from './runs.js';
import { Scene } from './scene.js';
import { compare } from './verdict.js';

/** @typedef {import('./clusters.js').Answer} Answer */
/** @typedef {import('./clusters.js').Clusters} Clusters */
/** @typedef {import('./clusters.js').Challenge} Challenge */
/** @typedef {import('./clusters.js').Question} Question */

/**
 * A scenario of `lesson.toml`: what the lesson claims about it, and the request that runs it.
 * @typedef {object} Scenario
 * @property {{ step: string, expect: string | null, fixedBy: string | null,
 *   variants: { step: string, expect: string }[] }} claim
 * @property {Omit<Question, 'challenge'>} request
 */

/**
 * The lesson's `lesson.toml`; see `lesson/spec.rs`.
 * @typedef {object} About
 * @property {string} challenge
 * @property {{ name: string, run: string, note: string | null }[]} steps
 * @property {Record<string, Scenario>} runs
 * @property {{ run: string, step: string }} [opening]  what a further page of the lesson runs first
 */

/** How long a run continues after the reader's last command, in seconds, so that its effect can be seen. */
const AFTER = 6;
/** The longest run, in seconds. */
const SECONDS_MAX = 120;
/** Runs with more messages are not repeated for all steps. */
const COMPARED_MAX = 4000;
/** The comparison waits this long, so that it does not hold up the next of several quick changes. */
const COMPARE_DELAY_MS = 150;
/** The width from which the cluster is beside the text, as in `book.css`. */
const SIDE_BY_SIDE = '(width > 62rem)';

const VARIANT = 'The lesson does not cover this variant, so it has no scenario of its own. DESIGN.md describes it.';

export class Lesson {
  /**
   * @param {About} about
   * @param {Clusters} clusters
   * @param {Challenge} challenge
   * @param {(step: string) => void} onStep  called whenever a run of a step is shown
   */
  constructor(about, clusters, challenge, onStep) {
    this.about = about;
    this.runs = new Runs(clusters);
    this.challenge = challenge;
    this.onStep = onStep;
    /** The steps on offer. A further page has only those that its text runs. */
    this.steps = challenge.steps.filter(
      ({ name }) => !about.opening || document.querySelector(`article [data-step="${name}"]`),
    );
    this.step = about.opening?.step ?? challenge.steps[0].name;
    /** The name of the current scenario. A lesson without `lesson.toml` has none. @type {string | undefined} */
    this.run = undefined;
    /** Whether the reader has changed the scenario's commands, so that the lesson's claims no longer apply. */
    this.isEdited = false;
    this.scene = new Scene(challenge.requests, () => {
      this.isEdited = true;
      this.simulate(false);
    });
    this.requestCount = 0;
    this.offerSteps();
    this.connectButtons();
    document.addEventListener('keydown', (event) => this.playOnSpace(event));
  }

  /** Runs the step and the scenario that the address names, or else the page's own. */
  open() {
    const query = new URLSearchParams(location.search);
    /** @param {string} key */
    const stepIn = (key) =>
      this.challenge.steps.find((step) => [step.name, ...step.aliases].includes(query.get(key) ?? ''))?.name;
    const step = stepIn('step') ?? this.step;
    // A scenario that is named after a step has that step's aliases too.
    const run = [query.get('run'), stepIn('run')].find((name) => name && Object.keys(this.about.runs).includes(name));
    if (run) return this.selectScenario(run, step);
    const { opening } = this.about;
    return opening?.step === step ? this.selectScenario(opening.run, step) : this.selectStep(step);
  }

  get scenario() {
    return this.run === undefined ? undefined : this.about.runs[this.run];
  }

  /** Makes a button for each step above the cluster. */
  offerSteps() {
    by('steps').hidden = this.steps.length < 2;
    for (const { name, summary } of this.steps) {
      const button = element('button', { textContent: name, title: summary });
      button.dataset.step = name;
      button.onclick = () => {
        this.selectStep(name);
        const heading = document.querySelector(`h2:has([data-step="${name}"])`);
        if (matchMedia(SIDE_BY_SIDE).matches) heading?.scrollIntoView({ block: 'start' });
      };
      by('steps').append(button);
    }
  }

  /** Connects the buttons in the text. On a narrow screen they scroll to the cluster, which offers a way back. */
  connectButtons() {
    for (const button of document.querySelectorAll('button')) {
      const { run, step } = button.dataset;
      if (!run || !step) continue;
      button.onclick = () => {
        this.selectScenario(run, step);
        if (matchMedia(SIDE_BY_SIDE).matches) return;
        by('back').hidden = false;
        by('back').onclick = () => {
          by('back').hidden = true;
          button.focus({ preventScroll: true });
          button.scrollIntoView({ block: 'center' });
        };
        by('stage').scrollIntoView({ block: 'start' });
      };
    }
  }

  /** @param {KeyboardEvent} event */
  playOnSpace(event) {
    const controls = 'button, select, input, summary, a, [role=button]';
    const isOnControl = event.target instanceof Element && event.target.closest(controls);
    const { stage } = this.scene;
    if (event.key !== ' ' || isOnControl || !stage) return;
    event.preventDefault();
    stage.play(!stage.clock.isPlaying);
  }

  /**
   * Runs a step in the scenario that makes its point, or in the current scenario if the lesson names none.
   * @param {string} step
   */
  selectStep(step) {
    const run = this.about.steps.find(({ name }) => name === step)?.run;
    return run ? this.selectScenario(run, step) : this.switchStep(step);
  }

  /**
   * @param {string} run
   * @param {string} step
   */
  selectScenario(run, step) {
    this.run = run;
    this.isEdited = false;
    this.scene.commands.set(this.scenario?.request.commands ?? '');
    return this.switchStep(step);
  }

  /**
   * Runs another step with the same load and the same commands.
   * @param {string} step
   */
  switchStep(step) {
    this.step = step;
    return this.simulate(true);
  }

  /** @returns {Question} */
  request() {
    const { commands } = this.scene;
    const request = {
      ...this.scenario?.request,
      challenge: this.challenge.name,
      step: this.step,
      commands: commands.lines,
    };
    if (!this.isEdited) return request;
    const last = Math.max(0, ...commands.list.map(({ at }) => at));
    const usual = request.seconds ?? this.challenge.steps.find(({ name }) => name === this.step)?.setting.seconds ?? 0;
    const seconds = Math.min(SECONDS_MAX, Math.max(usual, Math.ceil(last + AFTER)));
    return { ...request, seconds, commands: commands.linesUntil(seconds) };
  }

  /**
   * Simulates the current step and scenario, and shows the result.
   * @param {boolean} rewinds  whether playback moves to the decisive moment
   */
  async simulate(rewinds) {
    const number = ++this.requestCount;
    const request = this.request();
    by('stage').classList.add('pending');
    by('compare').hidden = true;
    // While a command is dragged, requests arrive faster than they can be simulated. Only the latest one runs.
    await this.runs.idle;
    if (number !== this.requestCount) return;
    const answer = await this.runs.recorded(request);
    if (number !== this.requestCount) return;
    by('stage').classList.remove('pending');
    if (answer.error === undefined) this.show(answer, rewinds);
    else this.showError(answer.error);
    document.documentElement.dataset.shown = `${this.step} ${number}`;
    if (answer.error === undefined) await this.compare(request, answer, number);
  }

  /** @param {string} error */
  showError(error) {
    by('verdict').textContent = `This scenario cannot run: ${error}`;
    by('picture').hidden = true;
    by('story').replaceChildren();
    by('advice').replaceChildren();
  }

  /**
   * @param {Answer} answer
   * @param {boolean} rewinds
   */
  show(answer, rewinds) {
    const { name, steps } = this.challenge;
    const { nodes, rate, latency_ms, seconds } = answer.setting;
    // A quiet cluster records nothing after the last command, but the reader needs that time to give the next one.
    if (this.isEdited) answer.run.end = Math.max(answer.run.end, seconds * 1e6);
    this.scene.show(answer, rewinds, answer.step);
    if (rewinds) {
      const { list } = this.scene.commands;
      const decisive = list.find((command) => command.do !== 'request') ?? list[0];
      this.scene.stage?.cue(answer.story?.events[0]?.time ?? (decisive?.at ?? 0) * 1e6);
    }
    const summary = steps.find((step) => step.name === answer.step)?.summary ?? '';
    const scenario = this.run ? `Scenario “${this.run}”${this.isEdited ? ', edited' : ''}: ` : '';
    // A scenario that lists its requests has a negligible rate of random ones.
    const requests = this.scenario?.request.faults?.includes('adversary') ? 'the adversary' : 'scripted requests';
    const load = rate < 0.1 ? requests : `${rate} ops/s`;
    const setting = `${scenario}${nodes} ${nodes > 1 ? 'nodes' : 'node'}, ${load}, ${latency_ms} ms per hop`;
    by('summary').replaceChildren(
      element('b', {}, steps.length > 1 ? answer.step : name),
      ` ${summary}. `,
      element('span', { className: 'quiet' }, setting),
    );
    by('advice').replaceChildren(...this.advice(answer));
    this.onStep(answer.step);
  }

  /**
   * Returns what to look for or to try next.
   * @param {Answer} answer
   * @returns {(string | Node)[]}
   */
  advice({ step, verdict }) {
    const claim = this.scenario?.claim;
    if (verdict !== 'valid') {
      const fix = claim?.step === step && claim.fixedBy;
      return fix ? [runButton(`Try step “${fix}” in the same scenario`, () => this.switchStep(fix))] : [];
    }
    const planned = this.about.steps.find(({ name }) => name === step);
    if (!planned) return this.about.steps.length ? [VARIANT] : [];
    if (planned.run === this.run && !this.isEdited) return planned.note ? [planned.note] : [];
    const own = this.about.runs[planned.run].claim;
    if (own.step !== step || own.expect !== 'invalid') return [];
    return [
      'This step passes here, but fails in ',
      runButton(`scenario “${planned.run}”`, () => this.selectStep(step)),
    ];
  }

  /**
   * Runs every step in the same scenario, for the comparison table.
   * @param {Question} request
   * @param {Answer} answer
   * @param {number} number
   */
  async compare(request, answer, number) {
    await new Promise((resolve) => setTimeout(resolve, COMPARE_DELAY_MS));
    if (number !== this.requestCount) return;
    const isSmall = answer.bodies.length <= COMPARED_MAX;
    const answers = [];
    for (const { name } of isSmall ? this.steps : []) {
      answers.push(name === answer.step ? answer : await this.runs.summary(request, name));
      if (number !== this.requestCount) return;
    }
    const completed = answers.filter(({ error }) => error === undefined);
    compare(completed, answer.step, (step) => this.switchStep(step));
    document.documentElement.dataset.compared = `${number}`;
  }
}

/**
 * @param {string} textContent
 * @param {() => unknown} onclick
 */
function runButton(textContent, onclick) {
  return element('button', { className: 'run', textContent, onclick });
}
