import assert from 'node:assert/strict';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';

import { withPage } from './browser.js';

/** @typedef {import('playwright-core').Page} Page */

const CHALLENGES = new URL('../../../../challenges/', import.meta.url);
const LESSONS = readdirSync(CHALLENGES).filter((name) => existsSync(new URL(`${name}/lesson.toml`, CHALLENGES)));

/**
 * Clicks a button and waits for the run that it starts.
 * @param {Page} page
 * @param {import('playwright-core').Locator} button
 */
async function press(page, button) {
  const before = await page.locator('html[data-shown]').getAttribute('data-shown');
  await button.click();
  await page.locator(`html:not([data-shown="${before}"])`).waitFor();
}

/** @param {Page} page */
function verdictOf(page) {
  return page.locator('#verdict .verdict').textContent();
}

/** Runs in the page, which saves a round trip and a repaint per button. Returns what each button promised and did. */
async function pressAllRunButtons() {
  const results = [];
  for (const button of document.querySelectorAll('article button.run')) {
    await new Promise((resolve) => {
      new MutationObserver(resolve).observe(document.documentElement, { attributeFilter: ['data-shown'] });
      button.click();
    });
    results.push({
      ...button.dataset,
      shownStep: document.querySelector('#steps [aria-current]').textContent,
      verdict:
        document.querySelector('#verdict .verdict')?.textContent ?? document.querySelector('#verdict').textContent,
    });
  }
  return results;
}

for (const lesson of LESSONS) {
  test(`every run button of ${lesson} gives the verdict that the lesson claims`, () =>
    withPage(`challenges/${lesson}/index.html`, async (page) => {
      await page.locator('html[data-shown]').waitFor();
      const opening = await verdictOf(page);
      const results = await page.evaluate(pressAllRunButtons);
      const text = readFileSync(new URL(`${lesson}/README.md`, CHALLENGES), 'utf8');
      const headings = await page.locator('h2 button.run').count();
      assert.equal(results.length, headings + text.match(/`make lesson-/g).length);
      assert.equal(opening, results[0].expect, 'the page opens on the scenario of its first step');
      for (const { run, step, expect, shownStep, verdict } of results) {
        assert.equal(shownStep, step);
        assert.match(verdict, new RegExp(`^(${expect ?? 'valid|invalid'})$`), `RUN=${run} STEP=${step}: ${verdict}`);
      }
    }));
}

test('a failing step starts just before its fault, and offers the step that survives it', () =>
  withPage('challenges/broadcast/index.html', async (page) => {
    await page.locator('#now', { hasText: /^[45]\.\d+ s$/ }).waitFor();
    assert.equal(await verdictOf(page), 'invalid');
    assert.ok(await page.locator('#picture').isVisible());
    const commands = await page.locator('#commands').textContent();
    await press(page, page.locator('#advice button'));
    assert.equal(await page.locator('#steps [aria-current]').textContent(), 'retry');
    assert.equal(await page.locator('#commands').textContent(), commands);
    assert.equal(await verdictOf(page), 'valid');
    assert.ok(await page.locator('#picture').isHidden());
  }));

test('flooding passes without its partition, and fails when the reader adds one', () =>
  withPage('challenges/broadcast/index.html', async (page) => {
    await press(page, page.locator('#commands button').first());
    assert.equal(await verdictOf(page), 'valid');
    assert.match(await page.locator('#advice').textContent(), /passes here, but fails in scenario “flood”/);
    await press(page, page.locator('[data-do=cut]'));
    assert.equal(await verdictOf(page), 'invalid');
    const isMarked = await page.evaluate(() => {
      document.querySelector('#steps [data-step=retry]').click();
      return document.querySelector('#stage').classList.contains('pending');
    });
    assert.ok(isMarked, 'the old verdict is marked while the next run is computed');
  }));

test('on a phone, a button scrolls to the cluster and offers a way back', () =>
  withPage(
    'challenges/echo/index.html',
    async (page) => {
      const button = page.locator('[data-run=missing-field]');
      await press(page, button);
      await page.locator('#back').click();
      const { y } = await button.boundingBox();
      assert.ok(y > 0 && y < page.viewportSize().height);
    },
    { width: 390 },
  ));

test('the index follows the order of the README and shows progress', () =>
  withPage('challenges/unique-ids/index.html', async (page) => {
    await page.locator('html[data-shown]').waitFor();
    await page.locator('nav .home').click();
    await page.locator('#start', { hasText: 'Continue: Unique IDs' }).waitFor();
    assert.equal(await page.locator('[data-lesson=unique-ids] output').textContent(), '1 of 5 steps run');
    const readme = readFileSync(new URL('../README.md', CHALLENGES), 'utf8');
    const order = [...readme.matchAll(/^\|[^|]+\| \[[^\]]+\]\(challenges\/([^/]+)\/README/gm)].map((row) => row[1]);
    const cards = await page.locator('[data-lesson]').evaluateAll((all) => all.map((card) => card.dataset.lesson));
    assert.deepEqual(cards, order);
    assert.deepEqual(cards.toSorted(), LESSONS.toSorted());
  }));
