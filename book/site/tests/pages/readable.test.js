// What a page shows when it opens, and whether its tables, pictures and labels can be read, on a laptop and on a phone.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';

import { press, withPage } from './browser.js';
import { SITE, pages } from './site.js';

/** @typedef {import('playwright-core').Page} Page */

const SCREENS = [
  { width: 1280, height: 800 },
  { width: 390, height: 844 },
];

const WITH_LESSON = pages().filter(({ html }) => html.includes('id="stage"') && !html.includes('id="editor"'));

/**
 * Returns the text of the verdict that is wholly on the screen and not covered, if there is one. Runs in a page.
 * @param {string} selector
 */
function verdictInView(selector) {
  return [...document.querySelectorAll(selector)].find((verdict) => {
    const { left, top, bottom } = verdict.getBoundingClientRect();
    const isSeenAt = (y) => verdict.contains(document.elementFromPoint(left + 20, y));
    return isSeenAt(top + 2) && isSeenAt(bottom - 2);
  })?.innerText;
}

/**
 * @param {Page} page
 * @param {string} [selector]  of the elements that may show the verdict
 */
async function assertVerdictInView(page, selector = '#verdict > p, #outcome') {
  const [step] = (await page.locator('html[data-shown]').getAttribute('data-shown')).split(' ');
  const text = await page.evaluate(verdictInView, selector);
  const place = await page
    .locator('#verdict > p')
    .first()
    .evaluate((verdict) => `at ${verdict.getBoundingClientRect().top} px after scrolling ${scrollY} px`);
  assert.match(text ?? `not in view, but ${place}`, new RegExp(`^(in)?valid ${step}: `));
}

/** Scrolls each table to its end, and returns the rows whose name or last cell cannot be seen then. Runs in a page. */
function unreadableRows() {
  return [...document.querySelectorAll('.scroll')].flatMap((frame) => {
    frame.scrollLeft = frame.scrollWidth;
    const edge = frame.getBoundingClientRect();
    const isUnreadable = ({ cells }) => {
      const [name, last] = [cells[0], cells[cells.length - 1]].map((cell) => cell.getBoundingClientRect());
      const isNameCut = name.left < edge.left - 1 || cells[0].scrollWidth > cells[0].clientWidth + 1;
      return isNameCut || last.right > Math.min(edge.right, innerWidth) + 1 || last.left < name.right - 1;
    };
    const rows = [...frame.querySelectorAll('tr:not(.titles)')].filter((row) => row.checkVisibility());
    return rows.filter(isUnreadable).map((row) => row.innerText);
  });
}

for (const screen of SCREENS) {
  for (const { path } of WITH_LESSON) {
    test(`at ${screen.width} px, ${path} opens with its verdict in view, and its labels and tables can be read`, () =>
      withPage(
        path,
        async (page) => {
          await assertVerdictInView(page);
          assert.equal(await page.evaluate(() => scrollY), 0);
          assert.deepEqual(await page.evaluate(() => inside.clusterFaults()), []);
          await page.locator('html[data-compared]').waitFor();
          assert.deepEqual(await page.evaluate(unreadableRows), []);
          assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), screen.width);
        },
        screen,
      ));
  }

  // Eleven or more commands within seconds make these timelines the most crowded.
  for (const run of ['pn-counter/index.html?run=merge&step=simple', 'broadcast/index.html?run=kill']) {
    test(`at ${screen.width} px, ${run} opens at its cluster and verdict, and no marker covers another`, () =>
      withPage(
        `challenges/${run}`,
        async (page) => {
          await assertVerdictInView(page, '#verdict > p');
          assert.deepEqual(await page.evaluate(() => inside.clusterFaults()), []);
          const { y } = await page.locator('#cluster').boundingBox();
          assert.ok(y >= 0, `the cluster starts at ${y} px`);
          const omitted = Number(await page.locator('#marks').getAttribute('data-omitted'));
          const shown = await page.locator('#marks button:visible').count();
          assert.equal(await page.locator('#commands button:visible').count(), shown + omitted);
        },
        screen,
      ));
  }

  test(`at ${screen.width} px, a shared link with an anchor shows both its heading and its verdict`, () =>
    withPage(
      'challenges/broadcast/index.html?run=flood&step=retry#2-retry',
      async (page) => {
        await assertVerdictInView(page);
        const { y } = await page.locator('[id="2-retry"]').boundingBox();
        assert.ok(y >= 0 && y < 100, `the heading is at ${y} px`);
      },
      screen,
    ));

  // They have a store, a log in each node, and five nodes.
  for (const run of [
    'g-counter/index.html?run=partition',
    'lin-kv/index.html?run=amnesia',
    'broadcast/index.html?run=flood',
  ]) {
    test(`at ${screen.width} px, no label or marker is cut or covered during the partitions of ${run}`, () =>
      withPage(
        `challenges/${run}`,
        async (page) => {
          await page.locator('html[data-shown]').waitFor();
          await page.locator('#bar').press('Home');
          await press(page, page.locator('[data-do=cut]'));
          const { faults, labelCount } = await page.evaluate(() => inside.clusterFaultsWhilePartitioned());
          assert.deepEqual(faults, []);
          assert.ok(labelCount > 0, 'no client had a label');
        },
        screen,
      ));
  }
}

test('the tables of the pages without a cluster can be read', () =>
  withPage('docs/glossary.html', async (page) => {
    for (const { path } of pages().filter(({ html }) => html.includes('<table') && !html.includes('id="stage"'))) {
      await page.goto(new URL(path, SITE).href);
      for (const screen of SCREENS) {
        await page.setViewportSize(screen);
        assert.deepEqual(await page.evaluate(unreadableRows), [], `${path} at ${screen.width} px`);
      }
    }
  }));

test('no label of a picture covers another, or is cut off', () =>
  withPage('docs/glossary.html', async (page) => {
    const files = readdirSync(SITE, { recursive: true }).filter((file) => file.endsWith('.svg'));
    assert.ok(files.length > 0);
    const pictures = files.map((file) => [file, readFileSync(new URL(file, SITE), 'utf8')]);
    const faults = await page.evaluate((all) => {
      // The styles of a picture must not mix with those of the page.
      const root = document.body.appendChild(document.createElement('div')).attachShadow({ mode: 'open' });
      return all.flatMap(([file, picture]) => {
        root.innerHTML = picture;
        const labels = [...root.querySelectorAll('text')];
        return inside.coveredBoxes(root.querySelector('svg'), labels).map((fault) => `${file}: ${fault}`);
      });
    }, pictures);
    assert.deepEqual(faults, []);
  }));

test('a link can name a term of the glossary', () =>
  withPage('docs/glossary.html#split-brain', async (page) => {
    const row = page.locator('tr:has(:target)');
    assert.match(await row.innerText(), /^split brain/);
    const { y } = await row.boundingBox();
    assert.ok(y >= 0 && y < page.viewportSize().height);
    assert.equal(await page.locator('tbody tr:not(:has([id]))').count(), 0);
  }));
