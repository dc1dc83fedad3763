// The page on which readers write a node and run the official tests against it.

import { by, element } from '../../../../maelstrom/src/report/assets/cluster/dom.js';
import { runEdited } from '../edits.js';
import { isSolved, load, markSolved, save } from '../progress.js';
import { Scene } from '../scene.js';
import { programOf } from './download.js';
import { isConclusive, objectionsTo, targetsOf } from './grade.js';
import { button, showLog, showResult, showTargets } from './results.js';
import { smallest } from './smaller.js';
import { problemsOf } from './syntax.js';

/** @typedef {import('../clusters.js').Answer} Answer */
/** @typedef {import('../edits.js').EditedAnswer} EditedAnswer */
/** @typedef {import('../clusters.js').Question} Question */
/** @typedef {import('./grade.js').Test} Test */
/** @typedef {import('./results.js').Result} Result */
/** @typedef {{ challenge: string, tests: Test[], start: string }} About */

/**
 * Runs the reader's code, or the lesson's solution if the question is not `own`, with the reader's commands. Throws if
 * the job was cancelled.
 * @typedef {(question: Question) => Promise<EditedAnswer>} Ask
 */

/** The seeds that a solution must pass. A seed whose faults had no effect does not count. */
const SEEDS_REQUIRED = 5;
/** The seeds that are tried at most, and by the "20 seeds" button. */
const SEEDS_MAX = 20;

/** Ends a job that the reader has stopped or replaced. */
class Cancelled extends Error {}

export class Workshop {
  /**
   * @param {About} about
   * @param {import('./editor.js').Editor} editor
   * @param {import('../clusters.js').Clusters} clusters
   * @param {import('../clusters.js').Challenge} challenge
   */
  constructor(about, editor, clusters, challenge) {
    this.about = about;
    this.editor = editor;
    this.clusters = clusters;
    this.scene = new Scene(challenge.requests, () => this.experiment(this.shown, false));
    this.test = about.tests[0];
    /** The seed that is run first: the last one that failed, so that a fix is tested against it. */
    this.seed = 1;
    /** The run in the picture, without the reader's commands. */
    this.shown = this.official();
    /** The number of the current job. Changing it cancels the job. */
    this.job = 0;
    /** The code that ran last, and its runs without commands. @type {{ source: string, originals: import('../edits.js').Originals }} */
    this.known = { source: '', originals: new Map() };
    this.listen();
    this.choose(this.testNamed(location.hash.slice(1)) ?? this.testNamed(load(`part.${about.challenge}`)) ?? this.test);
  }

  listen() {
    const actions = {
      run: () => this.run(),
      stop: () => this.stop(),
      seeds: () => this.grade(SEEDS_MAX),
      smaller: () => this.shrink(),
      download: () => this.download(),
      reset: () => this.reset(),
      restore: () => this.restore(),
    };
    for (const [id, onclick] of Object.entries(actions)) Object.assign(by(id), { onclick, disabled: false });
    for (const test of this.about.tests) by(`part-${test.name}`).onclick = () => this.choose(test);
    addEventListener('hashchange', () => {
      const test = this.testNamed(location.hash.slice(1));
      if (test) this.choose(test);
    });
    this.editor.onChange = () => by('result').classList.add('outdated');
  }

  /** @param {string} [name] */
  testNamed(name) {
    return this.about.tests.find((test) => test.name === name);
  }

  /** @returns {Question} */
  official(seed = this.seed) {
    return { ...this.test.question, challenge: this.about.challenge, own: true, network: 'maelstrom', seed };
  }

  /**
   * Shows a part of the challenge. It runs nothing: saved code may be what froze the page before.
   * @param {Test} test
   */
  choose(test) {
    this.cancel();
    this.test = test;
    this.seed = 1;
    save(`part.${this.about.challenge}`, test.name);
    history.replaceState(null, '', `#${test.name}`);
    this.scene.commands.set('');
    this.showParts();
    this.clear();
    this.say({ outcome: 'idle', headline: `Press Run to test your code against challenge ${test.name}.` });
  }

  showParts() {
    for (const { name } of this.about.tests) {
      const part = by(`part-${name}`);
      part.textContent = isSolved(name) ? `${name} ✓` : name;
      part.setAttribute('aria-pressed', `${name === this.test.name}`);
      by(`task-${name}`).hidden = name !== this.test.name;
    }
  }

  /** Runs the official test, or one run with the reader's commands if there are any. */
  run() {
    return this.scene.commands.list.length ? this.experiment(this.official(), true) : this.grade(SEEDS_REQUIRED);
  }

  /**
   * Runs the official test until a seed fails or enough have passed. Nothing else solves a challenge.
   * @param {number} required  the number of seeds
   */
  grade(required) {
    const { test } = this;
    this.scene.commands.set('');
    return this.perform(`Running ${test.name} with seed ${this.seed}…`, async (ask) => {
      const seeds = new Set([this.seed, ...Array.from({ length: SEEDS_MAX }, (_, i) => i + 1)]);
      let passed = 0;
      let conclusive = 0;
      for (const seed of seeds) {
        const isFirst = passed === 0;
        const question = this.official(seed);
        if (!isFirst) this.say({ outcome: 'running', headline: `${passed} passed. Running seed ${seed}…` });
        const answer = await ask({ ...question, brief: !isFirst });
        const hasFailed = answer.error !== undefined || objectionsTo(test, answer).length > 0;
        if (isFirst) this.show(question, answer, true);
        else if (hasFailed) this.show(question, await ask(question), true);
        if (hasFailed) {
          this.seed = seed;
          return this.failure(`Challenge ${test.name} is not solved${isFirst ? '' : `: seed ${seed} fails`}.`, answer);
        }
        passed++;
        if (isConclusive(answer) && ++conclusive === required) break;
      }
      markSolved(test.name);
      this.showParts();
      const headline = `Challenge ${test.name} is solved: the official test passed with ${passed} seeds.`;
      return { outcome: 'solved', headline, actions: this.nextSteps() };
    });
  }

  nextSteps() {
    const next = this.about.tests[this.about.tests.indexOf(this.test) + 1];
    if (next) {
      const advance = () => {
        this.choose(next);
        by('parts').scrollIntoView({ block: 'nearest' });
      };
      return [button(`Continue with ${next.name}`, advance)];
    }
    const { next: href } = by('parts').dataset;
    return href ? [element('a', { href }, 'Next challenge')] : [];
  }

  /**
   * Performs one run that differs from the official test, by its size or by the reader's commands.
   * @param {Question} question
   * @param {boolean} rewinds  whether playback starts again
   */
  experiment(question, rewinds) {
    return this.perform('Running…', (ask) => this.tryOut(ask, question, rewinds));
  }

  /**
   * @param {Ask} ask
   * @param {Question} question
   * @param {boolean} rewinds
   * @returns {Promise<Result>}
   */
  async tryOut(ask, question, rewinds) {
    const answer = await ask(question);
    this.show(question, answer, rewinds);
    const official = button('Run the official test', () => this.grade(SEEDS_REQUIRED));
    if (answer.verdict === 'valid') {
      return {
        outcome: 'passed',
        headline: 'This run is valid, but it is not the official test.',
        actions: [official],
      };
    }
    const again = button('Repeat this run', () => this.experiment(question, true));
    return { ...this.failure('This run fails. It is not the official test.', answer), actions: [again, official] };
  }

  shrink() {
    return this.perform('Looking for a smaller run that fails in the same way…', async (ask) => {
      const found = await smallest(this.shown, ask, (smaller) => ask({ ...smaller, own: false }));
      const result = await this.tryOut(ask, found, true);
      if (result.outcome !== 'failed') return result;
      return { ...result, headline: `The smallest failure found has ${describe(found)}.` };
    });
  }

  /**
   * Runs a job on the current code in place of any other job, and shows its result.
   * @param {string} headline  shown while the job runs
   * @param {(ask: Ask) => Promise<Result>} work
   */
  async perform(headline, work) {
    const job = ++this.job;
    const source = this.editor.text;
    if (!this.checkSyntax()) return;
    this.say({ outcome: 'running', headline });
    if (source !== this.known.source) this.known = { source, originals: new Map() };
    const { originals } = this.known;
    /** @param {Question} question */
    const ask = async (question) => {
      const answer = await this.clusters.ask(question, question.own ? source : undefined);
      if (job !== this.job) throw new Cancelled();
      return answer;
    };
    try {
      const result = await work((question) => runEdited(ask, question, this.scene.commands.list, originals));
      this.say(result);
      by('result').classList.toggle('outdated', source !== this.editor.text);
    } catch (error) {
      if (!(error instanceof Cancelled)) throw error;
    }
  }

  /** Returns whether the code can run, and shows why if it cannot. */
  checkSyntax() {
    const error = problemsOf(this.editor.text).find(({ severity }) => severity === 'error');
    if (!error) return true;
    this.cancel();
    this.clear();
    const details = [{ text: error.message, line: error.line }];
    this.say({ outcome: 'failed', headline: 'The code cannot run.', details });
    return false;
  }

  /**
   * Describes a failed run. Mistakes in the code come first, because they explain what the checker found.
   * @param {string} headline
   * @param {Answer} answer
   * @returns {Result}
   */
  failure(headline, answer) {
    const suspicions = problemsOf(this.editor.text).map(({ message, line }) => ({ text: message, line }));
    const reasons =
      answer.error === undefined
        ? objectionsTo(this.test, answer).map((text) => ({ text }))
        : [{ text: answer.error, line: answer.line }];
    return { outcome: 'failed', headline, details: [...suspicions, ...(answer.output?.failures ?? []), ...reasons] };
  }

  /**
   * Shows a run in the picture, with its log and its errors.
   * @param {Question} question
   * @param {EditedAnswer} answer
   * @param {boolean} rewinds
   */
  show(question, answer, rewinds) {
    const failures = answer.output?.failures ?? [];
    if (answer.error === undefined) {
      this.shown = question;
      document.body.classList.add('has-run');
      this.scene.show(answer, rewinds, `challenge ${this.test.name}`);
      const decisive = answer.story?.events[0];
      if (rewinds && decisive) this.scene.stage?.cue(decisive.time);
      by('summary').textContent = `Seed ${answer.seed}: ${describe(question)}`;
      by('smaller').hidden = answer.verdict === 'valid';
      showTargets(this.test.name, targetsOf(this.test, answer), answer.warnings ?? []);
      this.editor.mark(failures);
    } else {
      this.clear();
      this.editor.mark([...failures, { text: answer.error, line: answer.line }]);
    }
    showLog(answer.output);
  }

  /** Removes everything that belongs to an earlier run. */
  clear() {
    document.body.classList.remove('has-run');
    this.scene.stage?.play(false);
    by('summary').textContent = 'Your cluster appears here after a run.';
    by('verdict').replaceChildren();
    by('smaller').hidden = true;
    this.editor.mark([]);
    showLog();
  }

  cancel() {
    this.job++;
    if (this.clusters.waiting.size) this.clusters.stop('cancelled');
  }

  stop() {
    this.cancel();
    this.clear();
    this.say({ outcome: 'idle', headline: 'Stopped.' });
    by('run').focus();
  }

  reset() {
    this.editor.reset();
    this.choose(this.test);
    const actions = this.editor.canRestore ? [button('Undo', () => this.restore())] : [];
    this.say({ outcome: 'idle', headline: 'The code was reset.', actions });
  }

  restore() {
    this.editor.restore();
    this.choose(this.test);
  }

  download() {
    if (!this.checkSyntax()) return;
    const href = URL.createObjectURL(new Blob([programOf(this.editor.text, RUNTIME)], { type: 'text/javascript' }));
    element('a', { href, download: `${this.about.challenge}.js` }).click();
    URL.revokeObjectURL(href);
  }

  /** @param {Result} result */
  say(result) {
    showResult(result, (line) => this.editor.go(line));
  }
}

/** @param {Question} question */
function describe({ nodes, rate, seconds, latency_ms, faults = [] }) {
  const size = `${nodes} ${nodes === 1 ? 'node' : 'nodes'}, ${rate} ops/s for ${seconds} s, ${latency_ms} ms latency`;
  return [size, ...faults.map((fault) => `${fault} faults`)].join(', ');
}
