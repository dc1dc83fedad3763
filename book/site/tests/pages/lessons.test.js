import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { press, withPage } from './browser.js';
import { CHALLENGES, lessons } from './site.js';

/** @typedef {import('playwright-core').Page} Page */

/** @param {Page} page */
function verdictOf(page) {
  return page.locator('#verdict .verdict').textContent();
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
    assert.match(
      await page.locator('#advice').textContent(),
      /passes here, but fails in scenario “flood” without your changes/,
    );
    await press(page, page.locator('[data-do=cut]'));
    assert.equal(await verdictOf(page), 'invalid');
    const isMarked = await page.evaluate(() => {
      document.querySelector('#steps [data-step=retry]').click();
      return document.querySelector('#stage').classList.contains('pending');
    });
    assert.ok(isMarked, 'the old verdict is marked while the next run is computed');
  }));

test('dragging moves the time, moves a command, and draws a partition', () =>
  withPage('challenges/broadcast/index.html', async (page) => {
    /** @type {(from: number[], to: number[]) => Promise<void>} */
    const drag = async (from, to) => {
      await page.mouse.move(...from);
      await page.mouse.down();
      await page.mouse.move(...to, { steps: 2 });
      await page.mouse.up();
      await page.locator('#stage:not(.pending)').waitFor();
    };
    await page.locator('html[data-shown]').waitFor();
    // The timeline shows 20.5 seconds, and the scenario heals at 10 s.
    const bar = await page.locator('#bar').boundingBox();
    const second = bar.width / 20.5;
    const heal = await page.locator('#marks button', { hasText: 'heal' }).boundingBox();
    await drag([heal.x + 20, heal.y + 8], [heal.x + 20 + 2 * second, heal.y + 8]);
    await page.locator('#commands li', { hasText: '12.0 s: heal' }).waitFor();

    const { y, height } = await page.locator('#bar').boundingBox();
    await drag([bar.x + second, y + height / 2], [bar.x + 15.5 * second, y + height / 2]);
    await page.locator('#now', { hasText: /^15\./ }).waitFor();

    // A horizontal line below n0, n1 and n4, which are in the upper half of the ring.
    const picture = await page.locator('#cluster').boundingBox();
    const level = picture.y + 0.55 * picture.height;
    await drag([picture.x + 10, level], [picture.x + picture.width - 10, level]);
    assert.match(await page.locator('#commands li').last().innerText(), /^15\.\d s: partition n2 n3 \| n0 n1 n4/);
  }));

test('playback follows the speed and the Space key, and a paused cluster draws no frames', () =>
  withPage(
    'challenges/broadcast/index.html',
    async (page) => {
      await page.locator('#play.playing').waitFor();
      await page.keyboard.press('Space');
      await page.locator('#play:not(.playing)').waitFor();
      await page.locator('#pace').selectOption({ label: '1000 × slower' });
      const slow = await page.evaluate(() => inside.playForFrames(3));
      await page.locator('#pace').selectOption({ label: 'real time' });
      const fast = await page.evaluate(() => inside.playForFrames(3));
      // A frame counts for at most 100 ms, however loaded the machine is, and usually for 16 ms.
      assert.ok(slow > 0 && slow < 1000 && fast > 1000, `${slow} µs and ${fast} µs passed`);
      await page.evaluate(() => inside.untilFramesEnd());
    },
    { hasMotion: true },
  ));

test('a step with a fault starts just before the fault, and a variant says that it has no scenario', () =>
  withPage('challenges/orders/index.html?step=ring', async (page) => {
    await page.locator('#advice', { hasText: 'does not cover this variant' }).waitFor();
    await page.goto(new URL('../kafka/index.html?step=in-sync', page.url()).href);
    await page.locator('#now', { hasText: /^4\.9\d s$/ }).waitFor();
  }));

test('a button that is pressed before the simulator has loaded runs when it has', () =>
  withPage(
    'challenges/unique-ids/index.html',
    async (page) => {
      await page.locator('html[data-shown]').waitFor();
      assert.equal(await page.locator('html').getAttribute('data-pressed-early'), 'true');
      assert.equal(await page.locator('#steps [aria-current]').textContent(), 'simple');
      assert.match(await page.locator('#summary').textContent(), /Scenario “restart”/);
    },
    {
      // The simulator answers from a worker, so it cannot be ready when the page's scripts have just run.
      before: (page) =>
        page.addInitScript(() =>
          addEventListener('DOMContentLoaded', () => {
            document.documentElement.dataset.pressedEarly = `${!document.querySelector('#steps button')}`;
            document.querySelector('h2 [data-step=simple]').click();
          }),
        ),
    },
  ));

for (const [path, step] of [
  ['broadcast/FAILOVER', 'failover'],
  ['kafka/FAILOVER', 'failover'],
  ['lin-kv/RAFT', 'simple'],
]) {
  test(`${path} opens with its own program, and does not offer the first page's first step`, () =>
    withPage(`challenges/${path}.html`, async (page) => {
      await page.locator('html[data-shown]').waitFor();
      assert.equal(await page.locator('#summary b').textContent(), step);
      const [first] = JSON.parse(await page.locator('#about').textContent()).steps;
      assert.equal(await page.locator(`#steps [data-step="${first.name}"]`).count(), 0);
    }));
}

test('a hint links to its scenario in the lesson', () =>
  withPage('challenges/kafka/own.html', async (page) => {
    const { href, label } = await page
      .locator('.hint a[href*="run="]')
      .last()
      .evaluate((link) => ({ href: link.href, label: link.textContent }));
    await page.goto(href);
    await page.locator('html[data-shown]').waitFor();
    assert.match(await page.locator('#summary').textContent(), new RegExp(`Scenario ${/“.+?”/.exec(label)}`));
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

test('the index follows the order of the list of lessons and shows progress', () =>
  withPage('challenges/unique-ids/index.html', async (page) => {
    await page.locator('html[data-shown]').waitFor();
    await page.locator('nav .home').click();
    await page.locator('#start', { hasText: 'Continue: Unique IDs' }).waitFor();
    assert.equal(await page.locator('[data-lesson=unique-ids] output').textContent(), '1 of 5 steps run');
    const readme = readFileSync(new URL('README.md', CHALLENGES), 'utf8');
    const order = [...readme.matchAll(/^\d+\. .*\]\(([^/)]+)\/README\.md\)/gm)].map((link) => link[1]);
    const cards = await page.locator('[data-lesson]').evaluateAll((all) => all.map((card) => card.dataset.lesson));
    assert.deepEqual(cards, order);
    assert.deepEqual(cards.toSorted(), lessons().toSorted());
  }));
