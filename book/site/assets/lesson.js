// A lesson with its cluster. Buttons select a step and a scenario, and the reader's commands change the scenario.

import { by, element } from '../../../maelstrom/src/report/assets/cluster/dom.js';
import { stepTable, tableNote } from './comparison.js';
import { runEdited } from './edits.js';
import { citedMetrics, shownMetrics } from './metrics.js';
import { Runs } from './runs.js';
import { Scene } from './scene.js';
import { VerdictView } from './view.js';

/** @typedef {import('./edits.js').EditedAnswer} Answer */
/** @typedef {import('./clusters.js').Clusters} Clusters */
/** @typedef {import('./clusters.js').Challenge} Challenge */
/** @typedef {import('./clusters.js').Question} Question */
/** @typedef {import('./clusters.js').Setting} Setting */
/** @typedef {import('./commands.js').Command} Command */

/**
 * A scenario of `lesson.toml`: what the lesson claims about it, and the request that runs it.
 * @typedef {object} Scenario
 * @property {{ step: string, expect: string | null, fixedBy: string | null, says: string[],
 *   variants: { step: string, expect: string, says: string[] }[] }} claim
 * @property {Omit<Question, 'challenge'>} request
 */

/**
 * The lesson's `lesson.toml`; see `lesson/spec.rs`.
 * @typedef {object} About
 * @property {string} challenge
 * @property {{ name: string, run: string, note: string | null }[]} steps
 * @property {Record<string, Scenario>} runs
 * @property {string | null} comparison  the scenario that has the lesson's own load
 * @property {import('./comparison.js').StepResult[]} storedResults  the result of each step in that scenario
 * @property {{ run: string, step: string }} [opening]  what a further page of the lesson runs first
 */

/**
 * The load of a run, with its faults and commands.
 * @typedef {object} Load
 * @property {string} step  the step that ran under it
 * @property {string} key  equal for two loads if they have the same effect
 * @property {string} description
 * @property {boolean} isEdited
 */

/** Runs with more messages are not repeated for all steps. */
const COMPARED_MAX = 4000;
/** The comparison waits this long, so that it does not hold up the next of several quick changes. */
const COMPARE_DELAY_MS = 150;

const VARIANT = 'The lesson does not cover this variant, so it has no scenario of its own. DESIGN.md describes it.';
const SCRIPTED = 'With so few requests, messages in the background can dominate msgs/op.';
const NOT_STORED =
  'This draft of the book has no stored results, so it cannot compare the steps under the lesson’s load.';
const TOO_LARGE = 'This scenario is too large to run every step in the browser.';
const COMPARING = 'Running every step in this scenario …';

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
    /** @type {import('./edits.js').Originals} */
    this.originals = new Map();
    this.challenge = challenge;
    this.onStep = onStep;
    /** The steps on offer. A further page has only those that its text runs. */
    this.steps = challenge.steps.filter(
      ({ name }) => !about.opening || document.querySelector(`article [data-step="${name}"]`),
    );
    this.step = about.opening?.step ?? challenge.steps[0].name;
    /** The name of the current scenario. A lesson without `lesson.toml` has none. @type {string | undefined} */
    this.run = undefined;
    /** The commands with which the scenario begins; see `inTimeOrder`. */
    this.ownCommands = inTimeOrder([]);
    /** The load of the run on the page. @type {Load | undefined} */
    this.shown = undefined;
    /** The loads on both sides of the last choice of a step or scenario. @type {{ before: Load, now: Load } | undefined} */
    this.change = undefined;
    /** The number of the run with which the page opened. */
    this.openingNumber = 0;
    this.view = new VerdictView();
    this.scene = new Scene(challenge.requests, () => this.simulate(false));
    this.requestCount = 0;
    this.offerSteps();
    this.connectButtons();
    document.addEventListener('keydown', (event) => this.playOnSpace(event));
    // Going back from a link within the page brings back an older address, but not the older run.
    addEventListener('popstate', () => this.writeAddress());
  }

  /** Runs the step and the scenario that the address names, or else the page's own. */
  open() {
    this.openingNumber = this.requestCount + 1;
    const query = new URLSearchParams(location.search);
    /** @param {string} key */
    const stepIn = (key) =>
      this.challenge.steps.find((step) => [step.name, ...step.aliases].includes(query.get(key) ?? ''))?.name;
    const step = stepIn('step') ?? this.step;
    // A scenario that is named after a step has that step's aliases too.
    const run = [query.get('run'), stepIn('run')].find((name) => name && Object.keys(this.about.runs).includes(name));
    if (run) return this.selectScenario(run, stepIn('step') ?? this.about.runs[run].claim.step);
    const { opening } = this.about;
    return opening?.step === step ? this.selectScenario(opening.run, step) : this.selectStep(step);
  }

  /** Puts the step and the scenario into the address, so that a reload or a shared link restores them. */
  writeAddress() {
    const address = new URL(location.href);
    if (this.run !== undefined) address.searchParams.set('run', this.run);
    address.searchParams.set('step', this.step);
    if (address.href !== location.href) history.replaceState(history.state, '', address);
  }

  /** Whether the commands differ from the scenario's, with or without effect. */
  get isEdited() {
    return inTimeOrder(this.scene.commands.list) !== this.ownCommands;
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
        if (this.view.isSideBySide) heading?.scrollIntoView({ block: 'start' });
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
        if (this.view.isSideBySide) return;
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
   * Runs a step in the scenario that makes its point. A step that has none keeps the current scenario, and a page that
   * opens with such a step uses the lesson's own load.
   * @param {string} step
   */
  selectStep(step) {
    const { steps, comparison } = this.about;
    const run = steps.find(({ name }) => name === step)?.run ?? (this.run === undefined ? comparison : null);
    return run ? this.selectScenario(run, step) : this.switchStep(step);
  }

  /**
   * @param {string} run
   * @param {string} step
   */
  selectScenario(run, step) {
    this.run = run;
    this.scene.commands.set(this.scenario?.request.commands ?? '');
    this.ownCommands = inTimeOrder(this.scene.commands.list);
    return this.switchStep(step);
  }

  /**
   * Runs another step with the same load and the same commands.
   * @param {string} step
   */
  switchStep(step) {
    this.step = step;
    // The first run follows from the address as it is.
    if (this.requestCount > 0) this.writeAddress();
    return this.simulate(true);
  }

  /**
   * Returns the request for the current step in the scenario as the lesson has it.
   * @returns {Question}
   */
  request() {
    return { ...this.scenario?.request, challenge: this.challenge.name, step: this.step };
  }

  /**
   * Simulates the current step and scenario, and shows the result.
   * @param {boolean} rewinds  whether playback moves to the decisive moment
   */
  async simulate(rewinds) {
    const number = ++this.requestCount;
    const request = this.request();
    by('stage').classList.add('pending');
    // While a command is dragged, requests arrive faster than they can be simulated. Only the latest one runs.
    await this.runs.idle;
    if (number !== this.requestCount) return;
    const answer = await runEdited(
      (question) => this.runs.recorded(question),
      request,
      this.scene.commands.list,
      this.originals,
    );
    if (number !== this.requestCount) return;
    by('stage').classList.remove('pending');
    if (answer.error === undefined) this.show(answer, rewinds);
    else this.showError(answer.error);
    if (number === this.openingNumber) this.view.open();
    else this.view.reveal(rewinds);
    document.documentElement.dataset.shown = `${this.step} ${number}`;
    if (answer.error !== undefined) return;
    await this.suggestFix(answer, number);
    if (number === this.requestCount) await this.compare(answer, number);
  }

  /** @param {string} error */
  showError(error) {
    by('verdict').replaceChildren(element('p', {}, `This scenario cannot run: ${error}`));
    by('outcome').replaceChildren();
    by('effects').replaceChildren();
    by('picture').hidden = true;
    by('compare').hidden = true;
    by('story').replaceChildren();
    by('advice').replaceChildren();
  }

  /**
   * @param {Answer} answer
   * @param {boolean} rewinds
   */
  show(answer, rewinds) {
    const { name, steps } = this.challenge;
    const { setting, edit } = answer;
    this.scene.show(answer, rewinds, answer.step, citedMetrics(this.about, this.run));
    if (rewinds) {
      const { list } = this.scene.commands;
      const decisive = list.find((command) => command.do !== 'request') ?? list[0];
      this.scene.stage?.cue(answer.story?.events[0]?.time ?? (decisive?.at ?? 0) * 1e6);
    }
    const summary = steps.find((step) => step.name === answer.step)?.summary ?? '';
    const scenario = this.run ? `Scenario “${this.run}”${edit.isEffective ? ', edited' : ''}: ` : '';
    const load = describeLoad(setting, this.scenario?.request);
    by('summary').replaceChildren(
      element('b', {}, steps.length > 1 ? answer.step : name),
      ` ${summary}. `,
      element('span', { className: 'quiet' }, `${scenario}${load}.`),
    );
    const current = this.loadOf(answer);
    if (this.shown && (rewinds || this.shown.step !== current.step)) this.change = { before: this.shown, now: current };
    this.shown = current;
    // The note joins the verdict's headline, which is in view after a run even if the summary is not.
    const headline = by('verdict').firstElementChild;
    if (this.change?.now.key === current.key) headline?.append(...changeNote(this.change.before, current));
    if (isScripted(setting))
      by('verdict').append(element('div', { className: 'quiet' }, element('small', {}, SCRIPTED)));
    by('advice').replaceChildren(...this.advice(answer));
    this.onStep(answer.step);
  }

  /**
   * @param {Answer} answer
   * @returns {Load}
   */
  loadOf({ step, setting }) {
    const { isEdited } = this;
    const request = this.scenario?.request;
    const load = describeLoad(setting, request);
    const commands = inTimeOrder(this.scene.commands.list);
    return {
      step,
      key: JSON.stringify({ ...request, step: undefined, commands, load }),
      description: this.run ? `${load} (scenario “${this.run}”${isEdited ? ', edited' : ''})` : load,
      isEdited,
    };
  }

  /**
   * Returns what to look for or to try next after a valid run.
   * @param {Answer} answer
   * @returns {(string | Node)[]}
   */
  advice({ step, verdict, edit }) {
    if (verdict !== 'valid') return [];
    const planned = this.about.steps.find(({ name }) => name === step);
    if (!planned) return this.about.steps.length ? [VARIANT] : [];
    if (planned.run === this.run && !edit.isEffective) return planned.note ? [planned.note] : [];
    const own = this.about.runs[planned.run].claim;
    if (own.step !== step || own.expect !== 'invalid') return [];
    return [
      'This step passes here, but fails in ',
      runButton(`scenario “${planned.run}”`, () => this.selectStep(step)),
      edit.isEffective ? ' without your changes.' : '',
    ];
  }

  /**
   * Offers the step that fixes the scenario, if it also fixes the run on the page.
   * @param {Answer} answer
   * @param {number} number
   */
  async suggestFix({ step, verdict, edit }, number) {
    const claim = this.scenario?.claim;
    const fix = verdict !== 'valid' && claim?.step === step && claim.fixedBy;
    if (!fix) return;
    // The build has run the scenario as the lesson has it. A command without effect here can have one in another step.
    const isFixed = (!edit.isEffective && edit.ignored.size === 0) || (await this.summary(fix)).verdict === 'valid';
    if (!isFixed || number !== this.requestCount) return;
    by('advice').replaceChildren(runButton(`Try step “${fix}” in the same scenario`, () => this.switchStep(fix)));
  }

  /**
   * Returns the verdict and the metrics of a step in the current scenario, with the current commands.
   * @param {string} step
   */
  summary(step) {
    return runEdited(
      (question) => this.runs.summary(question),
      { ...this.request(), step },
      this.scene.commands.list,
      this.originals,
    );
  }

  /**
   * Compares all steps under the lesson's own load, and in the current scenario if that is another one.
   * @param {Answer} answer
   * @param {number} number
   */
  async compare(answer, number) {
    const { comparison, runs, storedResults } = this.about;
    const isStored =
      storedResults.length > 0 &&
      !answer.edit.isEffective &&
      comparison !== null &&
      JSON.stringify(this.scenario?.request) === JSON.stringify(runs[comparison].request);
    const stored = this.storedTable(isStored ? answer.step : undefined);
    by('compare').hidden = this.steps.length < 2;
    by('compare').replaceChildren(...stored);
    if (!isStored && this.steps.length > 1) {
      const isSmall = answer.bodies.length <= COMPARED_MAX;
      const note = tableNote(isSmall ? COMPARING : TOO_LARGE);
      by('compare').append(note);
      const table = isSmall && (await this.scenarioTable(answer, number));
      if (number !== this.requestCount) return;
      if (table) note.replaceWith(table);
    }
    document.documentElement.dataset.compared = `${number}`;
  }

  /**
   * Returns the table of the results that were stored when the book was built, or a note that there are none.
   * @param {string | undefined} current  the step whose row shows the run on the page
   */
  storedTable(current) {
    const { comparison, runs, storedResults } = this.about;
    if (comparison === null) return [];
    const results = storedResults.filter(({ step }) => this.steps.some(({ name }) => name === step));
    if (results.length === 0) return [tableNote(NOT_STORED)];
    const load = describeLoad(results[0].setting, runs[comparison].request);
    const source = `Scenario “${comparison}”: ${load}. These results were stored when the book was built.`;
    const caption = ['Every step under the lesson’s load', element('div', { className: 'quiet' }, source)];
    return [stepTable(caption, results, current, (step) => this.selectScenario(comparison, step))];
  }

  /**
   * Runs every step in the current scenario, and returns their table. Gives up if another run is requested.
   * @param {Answer} answer
   * @param {number} number
   */
  async scenarioTable(answer, number) {
    await new Promise((resolve) => setTimeout(resolve, COMPARE_DELAY_MS));
    const cited = citedMetrics(this.about, this.run);
    const results = [];
    for (const { name } of this.steps) {
      if (number !== this.requestCount) return undefined;
      const result = name === answer.step ? answer : await this.summary(name);
      if (result.error !== undefined) continue;
      // A few scripted requests would make a step that works in the background look the most expensive.
      results.push({ ...result, panel: isScripted(result.setting) ? [] : shownMetrics(result, cited) });
    }
    return stepTable(['Every step in this scenario'], results, answer.step, (step) => this.switchStep(step));
  }
}

/**
 * Returns a note about the difference between two loads, if there is one.
 * @param {Load} before
 * @param {Load} now
 */
function changeNote(before, now) {
  if (before.key === now.key) return [];
  const discarded = before.isEdited && !now.isEdited ? ' Your changes to the commands were discarded.' : '';
  const change = `${discarded} Before: ${before.description}. Now: ${now.description}.`;
  return [element('small', {}, element('b', {}, 'The load has changed.'), change)];
}

/**
 * Returns a text that is equal for two lists of commands if they have the same effect.
 * @param {Command[]} commands
 */
function inTimeOrder(commands) {
  return JSON.stringify([...commands].sort((a, b) => a.at - b.at));
}

/**
 * Returns whether a scenario lists its requests, and so has a negligible rate of random ones.
 * @param {Setting} setting
 */
function isScripted({ rate }) {
  return rate < 0.1;
}

/**
 * Returns a phrase such as `3 nodes, 100 ops/s for 20 s, 0 ms per hop`.
 * @param {Setting} setting
 * @param {Scenario['request']} [request]
 */
function describeLoad(setting, { faults = [], concurrency, options = {} } = {}) {
  const { nodes, rate, seconds, latency_ms } = setting;
  const scripted = faults.includes('adversary') ? 'the adversary' : 'scripted requests';
  return [
    `${nodes} ${nodes > 1 ? 'nodes' : 'node'}`,
    ...(concurrency ? [`${concurrency} clients`] : []),
    isScripted(setting) ? scripted : `${rate} ops/s for ${seconds} s`,
    `${latency_ms} ms per hop`,
    ...Object.entries(options).map(([name, value]) => `${name} ${value}`),
  ].join(', ');
}

/**
 * @param {string} textContent
 * @param {() => unknown} onclick
 */
function runButton(textContent, onclick) {
  return element('button', { className: 'run', textContent, onclick });
}
