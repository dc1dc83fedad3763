// What the judge says of a run: the verdict with its picture, the figures, all steps side by side, and the events as text.

import { by, element } from '../../../maelstrom/src/report/assets/cluster/dom.js';
import { wordsOf } from '../../../maelstrom/src/report/assets/player/units.js';

/** @typedef {import('./clusters.js').Answer} Answer */
/** @typedef {import('../../../maelstrom/src/report/assets/cluster/recording.js').Recording} Recording */

/** The figures that a lesson speaks about, with their names and units. @type {[string, string, (value: number) => string][]} */
const FIGURES = [
  ['messages-per-op', 'messages per operation', (value) => value.toFixed(2)],
  ['stable-latency-max-ms', 'maximum stable latency', milliseconds],
  ['slowdown-p99', 'p99 slowdown', (value) => `${value.toFixed(1)} ×`],
  ['latency-median-ms', 'median latency', milliseconds],
  ['ok-fraction', 'successful operations', (value) => `${(value * 100).toFixed(value < 1 ? 1 : 0)} %`],
];

const FAILURES_ARE_ALLOWED = 'A valid history can contain operations that timed out or were refused, such as a compare-and-set that finds another value.';

/** The maximum number of events in the text. */
const EVENTS_MAX = 1500;

/** @param {number} value */
export function milliseconds(value) {
  return value < 10 ? `${value.toFixed(1)} ms` : value < 10_000 ? `${Math.round(value)} ms` : `${(value / 1000).toFixed(1)} s`;
}

/** @param {Answer} answer */
function figures(answer) {
  return FIGURES.map(([name, text, format]) => ({ name, text, value: answer.figures.find((figure) => figure.name === name)?.value, format }));
}

/** @param {Answer} answer */
function badge({ verdict }) {
  return element('span', { className: `verdict ${verdict}`, textContent: verdict });
}

/**
 * Shows the verdict of a run.
 * @param {Answer} answer
 * @param {(time: number) => void} onTime  goes to a moment
 */
export function showVerdict(answer, onTime) {
  const { verdict, reason, story } = answer;
  const why = verdict === 'valid' ? 'The checker found no anomaly.' : story?.headline ?? reason ?? '';
  // Nodes that answer at once say nothing by it.
  const shown = figures(answer).filter(({ value }) => value !== undefined && value >= 0.05);
  by('verdict').replaceChildren(element('p', {}, badge(answer), ` ${why}`),
    element('dl', {}, ...shown.map(({ text, value, format }) => element('div', {}, element('dt', {}, text), element('dd', {}, format(/** @type {number} */ (value)))))));
  const okFraction = answer.figures.find(({ name }) => name === 'ok-fraction')?.value ?? 1;
  if (verdict === 'valid' && okFraction < 1) by('verdict').append(element('small', { className: 'quiet' }, FAILURES_ARE_ALLOWED));
  const picture = by('picture');
  picture.hidden = !story;
  // The picture comes from the module, which escapes all texts of nodes.
  picture.innerHTML = story ? `<div class="wide">${story.wide}</div><div class="narrow">${story.narrow}</div>` : '';
  by('story').replaceChildren(...(story?.events ?? []).map(({ time, text }) => {
    const go = element('button', { textContent: `${(time / 1e6).toFixed(3)} s`, title: 'Go to this moment' });
    go.onclick = () => onTime(time + 1);
    return element('li', {}, go, ` ${text}`);
  }));
}

/**
 * Shows what the same commands do to each step.
 * @param {Answer[]} answers
 * @param {string} current  the step that runs
 * @param {(step: string) => void} onStep
 */
export function compare(answers, current, onStep) {
  by('compare').hidden = answers.length < 2;
  const says = (/** @type {string} */ name) => answers.some((answer) => answer.figures.some((figure) => figure.name === name && figure.value >= 0.05));
  const columns = FIGURES.filter(([name]) => says(name)).slice(0, 3);
  by('compare').replaceChildren(element('table', {}, element('caption', {}, 'Every step in this scenario'),
    element('tr', {}, element('th', {}, 'step'), element('th', {}, 'verdict'), ...columns.map(([, text]) => element('th', { className: 'n' }, text))),
    ...answers.map((answer) => {
      const name = element('button', { textContent: answer.step });
      name.onclick = () => onStep(answer.step);
      if (answer.step === current) name.setAttribute('aria-current', 'step');
      return element('tr', {}, element('td', {}, name), element('td', {}, badge(answer)), ...columns.map(([column, , format]) => {
        const value = answer.figures.find((figure) => figure.name === column)?.value;
        return element('td', { className: 'n' }, value === undefined ? '–' : format(value));
      }));
    })));
}

/**
 * Writes what happened as a list, for those who do not see the picture, and for search.
 * @param {Recording} recording
 */
export function writeEvents({ messages, operations, faults, endpoints }) {
  const isNode = (/** @type {string} */ name) => endpoints.get(name)?.role !== 'client';
  const between = messages.filter(({ from, to, sent }) => isNode(from) && isNode(to) && sent >= 0);
  const events = [
    ...faults.flatMap(({ name, from, to, place }) => [{ time: from, text: `${name} ${place} begins` }, { time: to, text: `${name} ${place} ends` }]),
    ...operations.map((operation) => ({ time: operation.invoked, text: `${operation.client || 'a client'}: ${wordsOf(operation)}, ${operation.outcome}` })),
    ...between.map(({ sent, from, to, type, fate, body }) => ({ time: sent, text: `${from} to ${to}: ${type} ${body.slice(0, 80)}${fate === 'received' ? '' : `, ${fate || 'in flight'}`}` })),
  ].sort((a, b) => a.time - b.time);
  const list = events.slice(0, EVENTS_MAX).map(({ time, text }) => element('li', {}, `${(time / 1e6).toFixed(3)} s  ${text}`));
  if (events.length > EVENTS_MAX) list.push(element('li', {}, `and ${events.length - EVENTS_MAX} more`));
  by('events').querySelector('ol')?.replaceChildren(...list);
}
