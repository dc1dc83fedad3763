// Checks that a lesson's panel agrees with its text, and that the page's state follows from what it shows.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { press, withPage } from './browser.js';

/** @typedef {import('playwright-core').Page} Page */

const COUNTER = 'challenges/g-counter/index.html';
const KAFKA = 'challenges/kafka/index.html';

/**
 * Returns the panel's values by their labels.
 * @param {Page} page
 * @returns {Promise<Record<string, string>>}
 */
async function panelOf(page) {
  await page.locator('html[data-shown]').waitFor();
  const entries = await page
    .locator('#verdict dl div')
    .evaluateAll((all) => all.map((metric) => [...metric.children].map((child) => child.textContent)));
  return Object.fromEntries(entries);
}

/**
 * Returns the number that the lesson's text has in the group of `pattern`.
 * @param {Page} page
 * @param {RegExp} pattern
 */
async function cited(page, pattern) {
  const text = await page.locator('article').textContent();
  return pattern.exec(text.replaceAll('\n', ' '))[1];
}

test('a set has the reply latency and the stable latency that the text cites', () =>
  withPage('challenges/broadcast/index.html?step=gossip', async (page) => {
    const panel = await panelOf(page);
    const latencies = ['reply median ms', 'reply max ms', 'stable median ms', 'stable max ms'];
    assert.deepEqual(Object.keys(panel), ['msgs/op', 'ok-fraction', ...latencies]);
    assert.equal(panel['stable median ms'], await cited(page, /with a median latency of (\d+) ms and a maximum/));
    assert.equal(panel['stable max ms'], await cited(page, /ms and a maximum of (\d+) ms/));
  }));

test('the steps of the counter show the messages and the connected latency that the text cites', () =>
  withPage(`${COUNTER}?step=simple`, async (page) => {
    const messages = Number((await panelOf(page))['msgs/op']);
    assert.equal(messages.toFixed(1), await cited(page, /“simple” needs about ([\d.]+) msgs\/op/));
    await press(page, page.locator('#steps [data-step=memory]'));
    assert.equal((await panelOf(page))['connected max ms'], await cited(page, /now reaches (\d+) ms/));
  }));

test('a counter under a partition has the healed latency', () =>
  withPage(`${COUNTER}?run=partition`, async (page) => {
    assert.match((await panelOf(page))['healed max ms'], /^\d+$/);
  }));

test('a small value is shown', () =>
  withPage(`${COUNTER}?run=many-clients`, async (page) => {
    const shown = Number((await panelOf(page))['msgs/op']);
    assert.ok(shown < 0.05);
    assert.equal(shown.toFixed(2), await cited(page, /it needs only ([\d.]+) msgs\/op/));
  }));

test("every step is compared under the lesson's load, and a row runs what it shows", () =>
  withPage(`${COUNTER}?run=restart&step=simple`, async (page) => {
    await page.locator('html[data-compared]').waitFor();
    const stored = page.locator('#compare table', { hasText: 'stored when the book was built' });
    assert.match(await stored.locator('caption').textContent(), /3 nodes, 100 ops\/s for 20 s/);
    const steps = await page.locator('#steps button').allTextContents();
    assert.deepEqual(await stored.locator('button').allTextContents(), steps);
    const scripted = page.locator('#compare table', { hasText: 'Every step in this scenario' });
    assert.deepEqual(await scripted.locator('th').allTextContents(), ['step', 'verdict']);

    await press(page, stored.getByRole('button', { name: 'push', exact: true }));
    const cells = await stored.locator('tr:has([aria-current]) td.n').allTextContents();
    assert.deepEqual(cells, Object.values(await panelOf(page)));
    const overflow = await stored.evaluate(({ parentElement: frame }) => frame.scrollWidth - frame.clientWidth);
    assert.equal(overflow, 0, 'every column is in view');
  }));

test('a scenario that is too large for a table of its own says so', () =>
  withPage(`${COUNTER}?run=push-partition`, async (page) => {
    await page.locator('html[data-compared]').waitFor();
    assert.match(await page.locator('#compare').innerText(), /too large to run every step/);
  }));

test('a step says so if it changes the load, and only then', () =>
  withPage(COUNTER, async (page) => {
    await press(page, page.locator('#steps [data-step=simple]'));
    assert.match(
      await page.locator('#verdict').innerText(),
      /load has changed\. Before: 2 nodes, scripted .* Now: 3 nodes, 100 ops/,
    );
    await press(page, page.locator('#steps [data-step=hardened]'));
    assert.doesNotMatch(await page.locator('#verdict').innerText(), /load has changed/);
  }));

test('a step says so if it changes only the scripted requests', () =>
  withPage(`${KAFKA}?run=lost-offset`, async (page) => {
    await press(page, page.locator('#steps [data-step=compare-and-set]'));
    assert.match(await page.locator('#verdict').innerText(), /load has changed.*“lost-offset”.* Now: .*“read-write”/);
    await press(page, page.locator('#steps [data-step=read-write]'));
    assert.doesNotMatch(await page.locator('#verdict').innerText(), /load has changed/);
  }));

test("a step says so if it discards the reader's commands, even if it is the current step", () =>
  withPage(KAFKA, async (page) => {
    for (const step of ['memory', 'read-write']) {
      await press(page, page.locator('[data-do=kill]'));
      assert.doesNotMatch(await page.locator('#verdict').innerText(), /discarded/);
      await press(page, page.locator(`#steps [data-step=${step}]`));
      assert.match(await page.locator('#verdict').innerText(), /changes to the commands were discarded/);
    }
  }));

test('a command says so if it extends the run', () =>
  withPage(`${COUNTER}?run=compare-and-set`, async (page) => {
    await page.locator('#verdict .invalid').waitFor();
    const { width, height } = await page.locator('#bar').boundingBox();
    // The timeline shows 5.5 seconds.
    await page.locator('#bar').click({ position: { x: (4.9 / 5.5) * width, y: height / 2 } });
    await page.locator('#node').selectOption('n0');
    await press(page, page.locator('[data-do=kill]'));
    assert.match(await page.locator('#verdict').innerText(), /run was extended from 1\d\.\d s to 20\.9 s/);
    await press(page, page.locator('#commands button'));
    assert.doesNotMatch(await page.locator('#verdict').innerText(), /extended/);
  }));

test('removing a command restores the earlier run', () =>
  withPage(`${COUNTER}?run=restart&step=simple`, async (page) => {
    const shown = async () => [await panelOf(page), await page.locator('#summary').textContent()];
    const before = await shown();
    await press(page, page.locator('[data-do=pause]'));
    assert.notDeepEqual(await panelOf(page), before[0]);
    await press(page, page.locator('#commands li', { hasText: 'pause' }).locator('button'));
    assert.deepEqual(await shown(), before);
  }));

test('the address follows the step and the scenario, and a reload restores them', () =>
  withPage('challenges/broadcast/index.html', async (page) => {
    await press(page, page.locator('#steps [data-step=retry]'));
    assert.equal(new URL(page.url()).search, '?run=flood&step=retry');
    await page.evaluate(() => (location.hash = 'exercises'));
    const table = page.locator('#compare table', { hasText: 'Every step in this scenario' });
    await press(page, table.getByRole('button', { name: 'star', exact: true }));
    const panel = await panelOf(page);

    await page.goBack();
    await page.waitForURL((address) => address.search === '?run=flood&step=star' && !address.hash);
    await page.reload();
    assert.deepEqual(await panelOf(page), panel);
    assert.equal(await page.locator('#steps [aria-current]').textContent(), 'star');
  }));
