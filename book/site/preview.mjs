// Draws assets/preview.png, the image of link previews, from the index of a built site: node preview.mjs SITE
//
// The image is committed, so that building the site needs no browser. Run this after a change to the index's looks.

import { resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

import { chromium } from 'playwright-core';

import { chromiumPath } from './tests/pages/programs.js';

/** The size that Open Graph recommends; `page.rs` states it too. */
const viewport = { width: 1200, height: 630 };
/** A moment at which the partition drops messages, in seconds. */
const MOMENT = 6.3;

const STYLE = `
  nav, .course, .hero p, #stage > :not(#cluster) { display: none !important; }
  body { padding: 0 3rem; }
  body.lesson main { height: 100vh; grid-template-columns: 1fr 40rem; gap: 1rem; align-items: center; }
  article .hero h1 { font-size: 3.3rem; }
  .hero::before { content: 'Glomers'; color: var(--link); font-size: 2rem; font-weight: 700; }
  #stage { padding: 0; }
  #cluster { height: 32rem; border: 1px solid var(--line); border-radius: 16px; }`;

const browser = await chromium.launch({ executablePath: chromiumPath() });
const page = await browser.newPage({ viewport, reducedMotion: 'reduce' });
await page.goto(pathToFileURL(resolve(process.argv[2], 'index.html')).href);
await page.locator('html[data-shown]').waitFor();
while (parseFloat(await page.locator('#now').innerText()) < MOMENT) await page.locator('#bar').press('ArrowRight');
await page.addStyleTag({ content: STYLE });
// The picture rearranges itself for its new size.
await page.waitForTimeout(1000);
await page.screenshot({ path: fileURLToPath(new URL('assets/preview.png', import.meta.url)) });
await browser.close();
