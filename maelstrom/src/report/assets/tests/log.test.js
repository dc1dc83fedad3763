import assert from 'node:assert/strict';
import { test } from 'node:test';

import { logOf, merged } from '../player/log.js';

test('a log line stands between the request and the reply that have its time', () => {
  const messages = ['read', 'read_ok'].map((type, id) => ({ id, sent: 5, ended: 5, from: '', to: '', type, fate: 'received', body: '' }));
  const lines = logOf([[5, 1, 'n0', 'reading'], [9, 2, 'n0', 'idle']]);
  const order = merged(messages, lines).map((entry) => ('text' in entry ? entry.text : entry.type));
  assert.deepEqual(order, ['read', 'reading', 'read_ok', 'idle']);
});
