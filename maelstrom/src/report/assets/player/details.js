// Builds the details panel for the selected message, node, link or operation.

import { element } from '../cluster/dom.js';
import { firstIndex } from '../cluster/order.js';
import { stopOf } from '../cluster/spots.js';
import { isLost } from '../cluster/traffic.js';
import { brief, clientOf, count, counted, milliseconds, numberOf, seconds, wordsOf } from './units.js';

/** @typedef {import('../cluster/recording.js').Message} Message */
/** @typedef {import('../cluster/recording.js').Operation} Operation */
/** @typedef {import('../cluster/recording.js').Recording} Recording */
/** @typedef {import('../knowledge/knowledge.js').Learner} Learner */
/** @typedef {import('./player.js').Player} Player */

/** Why a message was not received. @type {Record<string, string>} */
const LOSSES = {
  partitioned: 'dropped by a partition',
  lost: 'lost by the network',
  'receiver-down': 'lost, since the receiver was down',
};

/** The maximum number of facts or table rows to list. */
const FACTS_MAX = 60;
/** The maximum number of values that get a "Follow" button. */
const VALUES_MAX = 8;
/** The number of log lines that the details of a node show. */
const LINES_MAX = 5;

/**
 * @param {string} text
 * @param {() => void} act
 */
function button(text, act) {
  const made = element('button', { textContent: text });
  made.onclick = act;
  return made;
}

/**
 * @param {Player} player
 * @param {Message} message
 */
export function messageDetails(player, message) {
  const { from, to, sent, ended, fate, type, copied } = message;
  const end = fate === 'received' ? `received after ${milliseconds(ended - sent)}` : LOSSES[fate] ?? 'still under way at the end of the run';
  const operation = player.recording.operations.find(({ index }) => index === message.operation);
  const values = player.known.learner.values?.carriedBy(message) ?? [];
  return [
    element('h2', { textContent: player.recording.nameOf(message).word || type || 'a message without a type' }),
    element('p', {}, button(from, () => player.selection.select({ node: from })), ' → ', button(to, () => player.selection.select({ node: to }))),
    element('p', { className: isLost(message) ? 'lost' : '' }, `sent at ${seconds(sent)}, ${end}${copied ? '; a second copy arrived' : ''}`),
    element('pre', { textContent: formatted(message.body) }),
    operation && element('p', {}, 'caused by ', button(wordsOf(operation).slice(0, 40), () => player.selection.goToOperation(operation))),
    followButtons(player, values),
  ];
}

/** @param {string} body */
function formatted(body) {
  try {
    const text = JSON.stringify(JSON.parse(body), null, 1);
    return text.length < 400 ? text.replace(/\n\s*/g, ' ') : text.slice(0, 6000);
  } catch {
    // A long body is truncated, so it does not parse.
    return body;
  }
}

/**
 * @param {Player} player
 * @param {string[]} values
 */
function followButtons(player, values) {
  if (!values.length) return null;
  const buttons = values.slice(0, VALUES_MAX).map((value) => button(value, () => player.follow(value)));
  return element('p', { className: 'row-of-buttons' }, 'Follow ', ...buttons, values.length > VALUES_MAX ? '…' : null);
}

/**
 * @param {Player} player
 * @param {string} name
 */
export function nodeDetails(player, name) {
  const { recording, clock, data, known: { learner } } = player;
  const role = recording.endpoints.get(name)?.role;
  const facts = role === 'client' ? [] : learner.facts(name, clock.now);
  const stopped = recording.faultsAt(clock.now).filter((fault) => fault.nodes.includes(name));
  return [
    element('h2', { textContent: name }),
    ...stopped.map((fault) => element('p', { className: 'fault', textContent: `${fault.name}: ${fault.place}, until ${seconds(fault.to)}` })),
    ...saidBy(player, name),
    ...loggedBy(player, name),
    facts.length && role === 'node' && !learner.values ? element('h3', { textContent: 'Latest replies to clients' }) : null,
    facts.length ? element('dl', {}, ...facts.slice(0, FACTS_MAX).flatMap((fact) => [
      element('dt', { textContent: fact.name, className: fact.isWrong ? 'lost' : '' }), element('dd', { textContent: fact.value.slice(0, 400) }),
    ])) : element('p', { className: 'quiet', textContent: role === 'client' ? 'A client.' : 'It has answered nothing yet.' }),
    followButtons(player, facts.find((fact) => fact.isWrong)?.values ?? []),
    element('p', { className: 'row-of-buttons' }, button('Only its messages', () => player.filter.set({ node: name, op: '' })),
      data.logs.includes(name) ? element('a', { className: 'button', href: `node-logs/${encodeURIComponent(name)}.log`, textContent: 'Its log' }) : null),
  ];
}

/**
 * Returns the last lines that a node logged up to this moment.
 * @param {Player} player
 * @param {string} name
 */
function loggedBy({ filter: { log }, clock }, name) {
  const lines = [];
  for (let i = firstIndex(log.length, (at) => log[at].sent > clock.now) - 1; i >= 0 && lines.length < LINES_MAX; i--) {
    if (log[i].node === name) lines.unshift(`${seconds(log[i].sent)}  ${log[i].text}`);
  }
  return lines.length ? [element('h3', { textContent: 'Last log lines' }), element('pre', { textContent: lines.join('\n') })] : [];
}

/**
 * Returns the elements that show a node's reported state at the current time.
 * @param {Player} player
 * @param {string} name
 */
function saidBy({ recording, clock }, name) {
  const state = recording.states.at(name, clock.now);
  if (!state) return [];
  const { role, term, log, last, committed, has, lines, tables } = state;
  /** @type {[string, string][]} */
  const all = [['role', role], ['term', term], ['log', log ? `${last} entries, ${committed} committed` : ''], ['has', has ? `${has.length}: ${has.join(', ')}` : ''], ...lines];
  const shown = all.filter(([, value]) => value);
  return [
    element('h3', { textContent: stopOf(name, recording.faultsAt(clock.now)) ? 'Last reported state' : 'State' }),
    element('dl', {}, ...shown.flatMap(([title, value]) => [element('dt', { textContent: title }), element('dd', { textContent: value.slice(0, 400) })])),
    ...tables.map(({ name: title, columns, rows }) => element('div', { className: 'scroll' }, element('table', {}, element('caption', { textContent: title }),
      columns.length ? element('tr', {}, ...['', ...columns].map((column) => element('th', { textContent: column }))) : null,
      ...rows.slice(0, FACTS_MAX).map((row) => element('tr', {}, ...row.map((text) => element('td', { textContent: text }))))))),
  ];
}

/**
 * @param {Player} player
 * @param {string} a
 * @param {string} b
 */
export function linkDetails(player, a, b) {
  const between = player.recording.messages.filter(({ from, to }) => (from === a && to === b) || (from === b && to === a));
  const lost = between.filter(isLost);
  const list = (/** @type {Message[]} */ messages) => element('ul', {}, ...messages.slice(0, 12).map((message) =>
    element('li', {}, button(`${seconds(message.sent)} ${message.from} → ${message.to} ${message.type} ${brief(message.body, 16)}`, () => player.selection.goToMessage(message)))));
  return [
    element('h2', { textContent: `${a} – ${b}` }),
    element('p', { textContent: `${counted(between.length, 'message')}, ${count(lost.length)} lost.` }),
    lost.length ? element('h3', { textContent: 'Lost' }) : null,
    lost.length ? list(lost) : null,
  ];
}

/**
 * @param {Player} player
 * @param {Operation} operation
 */
export function operationDetails(player, operation) {
  const { index, f, client, invoked, completed, outcome, value } = operation;
  const node = player.recording.endpoints.get(client)?.home;
  const end = completed === Infinity ? 'never completed' : `${outcome} after ${milliseconds(completed - invoked)}`;
  const caused = player.recording.messages.filter((message) => message.operation === index);
  return [
    element('h2', { textContent: `Operation ${numberOf(operation)}: ${f}` }),
    element('p', { textContent: `${clientOf(operation)}${node ? ` on ${node}` : ''}, invoked at ${seconds(invoked)}, ${end}` }),
    element('pre', { textContent: value.slice(0, 4000) }),
    element('ul', {}, ...caused.slice(0, 12).map((message) =>
      element('li', {}, button(`${message.type} ${message.from} → ${message.to}`, () => player.selection.goToMessage(message))))),
    element('p', { className: 'row-of-buttons' }, button('Only its messages', () => player.filter.set({ node: '', op: String(numberOf(operation)) })),
      element('a', { className: 'button', href: `timeline.html#i${index}`, textContent: 'In the timeline' })),
  ];
}

/** Returns the help that the panel shows while nothing is selected. */
export function hints() {
  const keys = [
    ['Space', 'play or pause'], ['← →', 'the message before or after'], ['P N', 'the fault or anomaly before or after'],
    [', .', 'slower or faster'], ['+ − 0', 'zoom the bar of time; 0 shows the whole run'], ['V', 'the cluster, or messages over time'],
    ['/', 'find a text in messages'], ['Esc', 'clear'],
  ];
  return [
    element('h2', { textContent: 'Select a node, a link or a message' }),
    element('p', { className: 'quiet', textContent: 'A node shows what it knows at this moment. Space plays, ← and → go from message to message.' }),
    element('details', {}, element('summary', { textContent: 'Keys' }),
      element('dl', { className: 'keys' }, ...keys.flatMap(([key, what]) => [element('dt', { textContent: key }), element('dd', { textContent: what })]))),
  ];
}
