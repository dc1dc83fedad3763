// The smoke test in Chromium.

import { test } from 'node:test';

import { withPage } from './browser.js';
import { smoke } from './smoke.js';

test('Chromium', (context) =>
  withPage('docs/basics.html', (page) =>
    smoke(context, async (url, script) => {
      await page.goto(url);
      await page.evaluate(script);
    }),
  ));
