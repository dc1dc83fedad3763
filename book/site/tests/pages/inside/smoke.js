// What must work in every browser.

import { all, check, checkText, click, until } from './actions.js';
import * as lesson from './lesson.js';
import * as workshop from './workshop.js';

/** Runs two steps of the Kafka lesson, whose first scenarios are small. */
export async function smokeLesson() {
  await withoutErrors(async () => {
    await lesson.settle();
    checkText('#verdict', /^invalid /);
    click('#advice button');
    await lesson.settle();
    checkText('#verdict', /^valid /);
    await until(() => all('#cluster .spot.node').length === 2, 'the nodes are drawn');
  });
}

/**
 * Solves challenge 1, and makes a mistake of each kind that has a line.
 * @param {string} solution
 */
export async function smokeWorkshop(solution) {
  await withoutErrors(async () => {
    await workshop.settle();
    await workshop.enter(solution);
    await workshop.press('Run', 'Challenge 1 is solved');
    for (const [statement, expected] of [
      ['await cx.sleep(1);\nmissing();', /Line 3 ReferenceError: .*missing/],
      ['return { echo: request.echo };', /Line 2 TypeError: reply has no type/],
      ["\nreturn { type: 'echo_ok' echo: 1 };", /Line 3 Syntax error: Unexpected echo/],
    ]) {
      await workshop.enter(`async function handle(request, cx) {\n${statement}\n}`);
      await workshop.press('Run', expected);
      await until(() => all('.cm-lintRange-error').length, 'the line is underlined');
    }
  });
}

/** @param {() => Promise<void>} action */
async function withoutErrors(action) {
  const errors = [];
  addEventListener('error', ({ message }) => errors.push(message));
  addEventListener('unhandledrejection', ({ reason }) => errors.push(reason));
  await action();
  check(errors.length === 0, `the page threw: ${errors.join('; ')}`);
}
