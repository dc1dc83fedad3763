// Checks the controls of a lesson, or of the index.

import { all, check, checkDisclosures, checkText, click, frame, isChecked, isVisible, one, until } from './actions.js';
import { checkStage, checkStory } from './stage.js';

/** Waits until the latest run is shown, and requires that it has a verdict. */
export async function settle() {
  await until(() => document.querySelector('html[data-shown] #stage:not(.pending)'), 'the run is shown');
  checkText('#verdict', /^(valid|invalid|unknown) /);
}

export async function tourLesson() {
  const about = JSON.parse(one('#about').textContent);
  await settle();
  const [first] = about.steps;
  if (about.opening) checkRun(about, about.opening.run, about.opening.step);
  else if (first) checkRun(about, first.run, first.name);
  await checkVerdictBar();
  await checkDisclosures();

  // Buttons that run the same scenario are pressed in a row, so that the page simulates it once.
  const buttons = [...all('#steps button').filter(isVisible), ...all('article button.run')];
  const runOf = ({ dataset }) => dataset.run ?? about.steps.find(({ name }) => name === dataset.step)?.run;
  const keyOf = (button) => `${runOf(button)} ${button.dataset.step}`;
  /** @param {string} key */
  const checkScenario = async (key) => {
    for (const button of buttons.filter((other) => keyOf(other) === key)) {
      await checkRunButton(about, button, runOf(button));
    }
    await checkResult();
  };
  const [opening, ...others] = new Set(buttons.filter(runOf).map(keyOf));

  // The opening scenario is usually small, so everything that works in any scenario is checked in it.
  await checkScenario(opening);
  await checkStage(settle);
  for (const variant of buttons.filter((button) => !runOf(button))) await checkRunButton(about, variant);
  for (const key of others) await checkScenario(key);
}

/** On a phone, a lesson opens with its cluster out of view, and a bar leads there. */
async function checkVerdictBar() {
  if (!isVisible(one('#outcome'))) return;
  click('#outcome');
  await frame();
  const { top, bottom } = one('#verdict p').getBoundingClientRect();
  check(top >= 0 && bottom <= innerHeight, 'the bar does not lead to the verdict');
}

/** Checks the controls that come with some runs, each the first time that it appears. */
async function checkResult() {
  await checkStory();
  await checkAdvice();
  await checkComparison();
}

/**
 * @param {import('../../../assets/lesson.js').About} about
 * @param {HTMLElement} button
 * @param {string} [run]  the scenario that the button promises
 */
async function checkRunButton(about, button, run) {
  const before = document.documentElement.dataset.shown;
  click(button);
  await settle();
  check(document.documentElement.dataset.shown !== before, `"${button.textContent}" runs nothing`);
  checkRun(about, run, button.dataset.step);
  if (button.matches('#steps button')) await checkRemovedCommand();
  if (!isVisible(one('#back'))) return;
  click('#back');
  await frame();
  const { top } = button.getBoundingClientRect();
  check(top >= 0 && top < innerHeight, 'the way back does not lead to the button');
}

/** Requires that adding a command and removing it leaves the run as it was. */
async function checkRemovedCommand() {
  const shown = () => ['#summary', '#verdict', '#advice', '#commands'].map((part) => one(part).textContent).join('\n');
  const before = shown();
  const commands = all('#commands li').map((item) => item.textContent);
  // The page simulates only the last of two quick changes, which keeps this check cheap enough for every step.
  one('[data-do=resume]').click();
  const added = all('#commands li').find((item, index) => item.textContent !== commands[index]);
  added.querySelector('button').click();
  await settle();
  check(shown() === before, `removing a command changes\n${before}\nto\n${shown()}`);
}

/**
 * Requires that the page shows a step in a scenario, with the verdict that the lesson claims.
 * @param {import('../../../assets/lesson.js').About} about
 * @param {string | undefined} run
 * @param {string} step
 */
function checkRun(about, run, step) {
  checkText('#steps [aria-current]', new RegExp(`^${step}$`));
  if (!run) return;
  checkText('#summary', `Scenario “${run}”: `);
  const { claim } = about.runs[run];
  const claims = [claim, ...claim.variants, { step: claim.fixedBy, expect: 'valid' }];
  const expected = claims.find((other) => other.step === step)?.expect ?? '(valid|invalid)';
  checkText('#verdict .verdict', new RegExp(`^${expected}$`));
}

/** Follows the advice, which offers a step that survives this scenario, or a scenario that this step fails. */
async function checkAdvice() {
  const [button] = all('#advice button');
  if (!button || isChecked(button)) return;
  const [, kind, name] = /(step|scenario) “(.+)”/.exec(button.textContent);
  click(button);
  await settle();
  if (kind === 'step') {
    checkText('#steps [aria-current]', new RegExp(`^${name}$`));
    checkText('#verdict .verdict', /^valid$/);
  } else {
    checkText('#summary', `Scenario “${name}”: `);
    checkText('#verdict .verdict', /^invalid$/);
    await checkStory();
  }
}

/** Selects another row of the last table that compares all steps. */
async function checkComparison() {
  const { dataset } = document.documentElement;
  if (all('#compare button').some(isChecked)) return;
  await until(() => dataset.shown.endsWith(` ${dataset.compared}`), 'all steps are compared');
  const button = all('#compare button:not([aria-current])').findLast(isVisible);
  if (!button) return;
  const verdict = button.closest('tr').querySelector('.verdict').textContent;
  click(button);
  await settle();
  checkText('#steps [aria-current]', new RegExp(`^${button.textContent}$`));
  checkText('#verdict .verdict', new RegExp(`^${verdict}$`));
}
