// The smoke test in Firefox and WebKit, which all.js leaves out: node --test other-browsers.js

import { test } from 'node:test';

import { withFirefox } from './firefox.js';
import { findProgram } from './programs.js';
import { smoke } from './smoke.js';
import { withWebKit } from './webkit.js';

// `browser.rs` reports these skips to `make verify`.
const firefoxPath = findProgram('firefox-esr', 'firefox');
const hasWebKit = findProgram('WebKitWebDriver') && findProgram('Xvfb');

test('Firefox', { skip: !firefoxPath && 'needs firefox-esr or firefox' }, (context) =>
  withFirefox(firefoxPath, (visit) => smoke(context, visit)),
);

test('WebKit', { skip: !hasWebKit && 'needs WebKitWebDriver and Xvfb' }, (context) =>
  withWebKit((visit) => smoke(context, visit)),
);
