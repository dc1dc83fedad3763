// Tests a lesson and the editor in any browser, over HTTP and from file://.

import { servedSite } from './server.js';
import { INSIDE, SITE, solution } from './site.js';

/** Opens a page and awaits an expression in it. @typedef {(url: string, script: string) => Promise<void>} Visit */

/**
 * @param {import('node:test').TestContext} context
 * @param {Visit} visit
 */
export async function smoke(context, visit) {
  const roots = { 'over HTTP': await servedSite(), 'from file://': SITE.href };
  /** @param {string} call */
  const script = (call) => `(() => { ${INSIDE}; return inside.${call}; })()`;
  for (const [name, root] of Object.entries(roots)) {
    await context.test(`a lesson gives its verdicts ${name}`, () =>
      visit(`${root}challenges/kafka/index.html`, script('smokeLesson()')),
    );
    await context.test(`own code runs and its errors have lines ${name}`, () =>
      visit(`${root}challenges/echo/own.html`, script(`smokeWorkshop(${JSON.stringify(solution('echo'))})`)),
    );
  }
}
