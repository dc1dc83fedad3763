// What the reader's commands do on a page. `causality.test.js` has the rule for every scenario.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { press, withPage } from './browser.js';
import { press as pressInEditor } from './editor.js';

/** @typedef {import('playwright-core').Page} Page */

const COUNTER = 'challenges/g-counter/index.html?run=compare-and-set';
const PHONE = { width: 390, height: 844 };
/** The size that a finger can hit, in pixels. */
const FINGER = 44;

/**
 * Returns the verdict with its metrics and its story.
 * @param {Page} page
 */
async function resultOf(page) {
  await page.locator('html[data-shown]').waitFor();
  return page.locator('#verdict, #story, #advice').allTextContents();
}

/**
 * Returns the lines of "Events as text" with their times, without the outcomes of operations.
 * @param {Page} page
 */
async function eventsOf(page) {
  await page.locator('#events').evaluate((events) => (events.open = true));
  await page.locator('#events li').first().waitFor();
  return (await page.locator('#events li').allTextContents()).map((text) => ({ at: parseFloat(text), text }));
}

/**
 * Returns the time that the page shows, in seconds.
 * @param {Page} page
 */
async function timeOf(page) {
  await page.evaluate(() => new Promise(requestAnimationFrame));
  return Number(await page.locator('#bar').getAttribute('aria-valuenow')) / 1e6;
}

test('a kill after the load leaves the load and the past as they were, and its restart is shown and said', () =>
  withPage(COUNTER, async (page) => {
    await page.locator('#verdict .invalid').waitFor();
    await page.locator('#bar').press('Home');
    await timeOf(page);
    // The timeline shows 5.5 s, and each key moves by a tenth of that, even if all come within one frame.
    await page.locator('#bar').evaluate((bar) => {
      for (let i = 0; i < 12; i++) bar.dispatchEvent(new KeyboardEvent('keydown', { key: 'PageUp' }));
    });
    const now = await timeOf(page);
    const before = await eventsOf(page);
    await press(page, page.locator('[data-do=kill]'));
    const after = await eventsOf(page);

    const past = (events) => events.filter(({ at }) => at < now);
    assert.deepEqual(past(after), past(before));
    const adds = (events) => events.filter(({ text }) => /c\d+: add/.test(text));
    assert.ok(now > adds(before).at(-1).at + 1);
    assert.deepEqual(adds(after), adds(before));

    const restart = `${(now + 6).toFixed(1)} s: restart n1`;
    assert.match(await page.locator('#effects').innerText(), new RegExp(`the simulator added “${restart}”`));
    assert.equal(await page.locator('#marks .automatic').innerText(), 'restart n1 (automatic)');
  }));

test('a command without effect changes nothing in a shrunk run of the adversary, and says so', () =>
  withPage('challenges/lin-kv/index.html?run=figure-8', async (page) => {
    const before = await resultOf(page);
    for (const command of ['heal', 'resume', 'restart']) {
      await press(page, page.locator(`[data-do=${command}]`));
      await page.locator('#advice button').waitFor();
      assert.deepEqual(await resultOf(page), before);
      assert.match(await page.locator('#effects').innerText(), new RegExp(`${command}( n1)?” had no effect`));
    }
  }));

test('a load that ended early is not extended by a command, and a longer run says so', () =>
  withPage('challenges/lin-kv/index.html?run=figure-8', async (page) => {
    await page.locator('html[data-shown]').waitFor();
    const before = await eventsOf(page);
    await press(page, page.locator('[data-do=kill]'));
    const requests = (await eventsOf(page)).filter(({ text }) => /c\d+: /.test(text));
    assert.ok(requests.at(-1).at <= before.at(-1).at, requests.at(-1).text);

    await press(page, page.locator('#commands button'));
    await page.locator('#bar').press('End');
    await press(page, page.locator('[data-do=pause]'));
    assert.match(await page.locator('#verdict').innerText(), /extended from 7\.1 s to 13\.1 s.* metrics include/);
  }));

test("a scenario's own command is struck out while it has no effect", () =>
  withPage('challenges/lin-kv/index.html?run=amnesia', async (page) => {
    await press(page, page.locator('#commands li', { hasText: 'kill n0' }).locator('button'));
    assert.match(await page.locator('#commands .ignored').innerText(), /restart n0/);
    assert.match(await page.locator('#effects').innerText(), /restart n0” had no effect: n0 was not down/);
    assert.doesNotMatch(await page.locator('#verdict').innerText(), /extended/);

    await page.locator('#bar').press('Home');
    await page.locator('#node').selectOption('n0');
    await press(page, page.locator('[data-do=kill]'));
    assert.doesNotMatch(await page.locator('#effects').innerText(), /restart n0/);
    assert.match(await page.locator('#effects').innerText(), /to n0” had no effect: n0 was down/);
  }));

test('a restart of a paused node does not call it running', () =>
  withPage('challenges/echo/index.html?run=pause', async (page) => {
    await page.locator('html[data-shown]').waitFor();
    await page.locator('#marks button', { hasText: 'echo' }).click();
    await press(page, page.locator('[data-do=restart]'));
    assert.match(await page.locator('#effects').innerText(), /restart n0” had no effect: n0 was not down/);
  }));

test('a command that an aborted run did not reach says so', () =>
  withPage('challenges/broadcast/own.html#3c', async (page) => {
    await pressInEditor(page, 'Run');
    await page.locator('#bar').press('End');
    await page.locator('[data-do=kill]').click();
    assert.match(await page.locator('#effects', { hasText: 'had no effect' }).innerText(), /the run was aborted/);
  }));

test('a command after the final reads leaves them as they were, and says so', () =>
  withPage(COUNTER, async (page) => {
    const before = await resultOf(page);
    await page.locator('#bar').press('End');
    await press(page, page.locator('[data-do=request]'));
    await page.locator('#advice button').waitFor();
    assert.deepEqual(await resultOf(page), before);
    assert.match(await page.locator('#effects').innerText(), /had no effect: the run ends with the final reads/);
  }));

test('without final reads, a killed node stays down until the end', () =>
  withPage('challenges/lin-kv/index.html?run=entry', async (page) => {
    await page.locator('html[data-shown]').waitFor();
    await page.locator('#bar').press('End');
    const killedAt = await timeOf(page);
    await press(page, page.locator('[data-do=kill]'));
    await page.locator('#bar').press('End');
    assert.ok((await timeOf(page)) > killedAt + 5);
    assert.match(await page.locator('#cluster [data-node=n1]').getAttribute('class'), /killed/);
    assert.equal(await page.locator('#effects').textContent(), '');
  }));

test("a command without effect changes nothing in a run of the reader's own node", () =>
  withPage('challenges/g-counter/own.html', async (page) => {
    await pressInEditor(page, 'Run');
    const before = await page.locator('#verdict, #story').allTextContents();
    await page.locator('[data-do=resume]').click();
    await page.locator('#effects', { hasText: 'had no effect' }).waitFor();
    assert.deepEqual(await page.locator('#verdict, #story').allTextContents(), before);
  }));

test('a step is suggested only if it fixes the run with the commands on the page', () =>
  withPage('index.html', async (page) => {
    /** @param {string} command */
    const adviceAfter = async (command) => {
      await press(page, page.locator(`[data-do=${command}]`));
      const [, number] = (await page.locator('html').getAttribute('data-shown')).split(' ');
      await page.locator(`html[data-compared="${number}"]`).waitFor();
      assert.equal(await page.locator('#verdict .verdict').textContent(), 'invalid');
      return page.locator('#advice').textContent();
    };
    await page.locator('html[data-shown]').waitFor();
    assert.match(await adviceAfter('request'), /Try step “retry”/);
    // A killed node forgets its values, and retries do not bring them back.
    assert.equal(await adviceAfter('kill'), '');
  }));

for (const path of ['index.html', 'challenges/broadcast/index.html']) {
  test(`on a phone, a finger can remove every command of ${path}`, () =>
    withPage(
      path,
      async (page) => {
        await press(page, page.locator('[data-do=kill]'));
        const buttons = page.locator('#commands button');
        for (let left = await page.locator('#marks button').count(); left > 0; left--) {
          assert.equal(await buttons.count(), left);
          const box = await buttons.first().boundingBox();
          assert.ok(box?.width >= FINGER && box.height >= FINGER, `the button's box is ${JSON.stringify(box)}`);
          await press(page, buttons.first());
        }
        assert.equal(await page.locator('#marks > *').count(), 0);
      },
      PHONE,
    ));
}
