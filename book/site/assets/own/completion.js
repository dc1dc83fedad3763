// Completions for `cx.` and for the key-value stores.

/** @typedef {import('@codemirror/autocomplete').Completion} Completion */

/** @type {Completion[]} */
const CONTEXT = [
  { label: 'id', type: 'property', info: 'The name of this node, such as "n0".' },
  { label: 'nodes', type: 'property', info: 'The names of all nodes, in the same order on every node.' },
  { label: 'peers', type: 'property', info: 'The names of all other nodes.' },
  { label: 'sender', type: 'property', info: 'The node or client that sent the request.' },
  { label: 'send', type: 'method', detail: '(node, message)', info: 'Sends a message once. The network may lose it.' },
  { label: 'call', type: 'method', detail: '(node, request)', info: 'Sends a request. Await the reply.' },
  { label: 'deliver', type: 'method', detail: '(node, request)', info: 'Retries a request until it is answered.' },
  { label: 'retry', type: 'method', detail: '(attempt)', info: 'Retries an async function. Await its result.' },
  { label: 'sleep', type: 'method', detail: '(ms)', info: 'Await it to let time pass.' },
  { label: 'show', type: 'method', detail: '(state)', info: 'Shows the state of this node in the picture.' },
  { label: 'seqKv', type: 'property', info: 'The sequentially consistent store. Reads may be stale.' },
  { label: 'linKv', type: 'property', info: 'The linearizable store.' },
  { label: 'lwwKv', type: 'property', info: 'The last-write-wins store. Updates may be lost.' },
];

/** @type {Completion[]} */
const STORE = [
  { label: 'read', type: 'method', detail: '(key)', info: 'Await the value, which is undefined for a missing key.' },
  { label: 'write', type: 'method', detail: '(key, value)', info: 'Await it to know that the value is stored.' },
  { label: 'compareAndSet', type: 'method', detail: '(key, from, to)', info: 'Throws error 22 if the value differs.' },
  { label: 'update', type: 'method', detail: '(key, change)', info: 'Retries compare-and-set. Await the new value.' },
];

/** @type {import('@codemirror/autocomplete').CompletionSource} */
export function completeContext(context) {
  const store = context.matchBefore(/\.(?:seq|lin|lww)Kv\.\w*/);
  const typed = store ?? context.matchBefore(/\bcx\.\w*/);
  if (!typed) return null;
  return { from: typed.from + typed.text.lastIndexOf('.') + 1, options: store ? STORE : CONTEXT, validFor: /^\w*$/ };
}
