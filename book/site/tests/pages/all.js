// Runs all page tests for Chromium in one process, so that they share one browser: node --test all.js

import { readdirSync } from 'node:fs';

const files = readdirSync(new URL('.', import.meta.url)).filter((name) => name.endsWith('.test.js'));
await Promise.all(files.map((file) => import(`./${file}`)));
