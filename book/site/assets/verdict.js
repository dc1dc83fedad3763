// Shows the result of a run: the verdict with its picture, the metrics, and the events as text.

import { by, element } from '../../../maelstrom/src/report/assets/cluster/dom.js';
import { wordsOf } from '../../../maelstrom/src/report/assets/player/units.js';
import { shownMetrics } from './metrics.js';

/** @typedef {import('./clusters.js').Answer} Answer */
/** @typedef {import('../../../maelstrom/src/report/assets/cluster/recording.js').Recording} Recording */

const FAILURES_ARE_ALLOWED = 'A valid history can contain operations that timed out or were refused, such as a compare-and-set that finds another value.';

/** The maximum number of events in the text. */
const EVENTS_MAX = 1500;

/** @param {number} value */
export function milliseconds(value) {
  return value < 10 ? `${value.toFixed(1)} ms` : value < 10_000 ? `${Math.round(value)} ms` : `${(value / 1000).toFixed(1)} s`;
}

/** @param {Pick<Answer, 'verdict'>} result */
export function badge({ verdict }) {
  return element('span', { className: `verdict ${verdict}`, textContent: verdict });
}

/**
 * Shows the verdict of a run.
 * @param {Answer} answer
 * @param {string} name  the step, or the part of the challenge, that ran
 * @param {(time: number) => void} onTime  goes to a moment
 * @param {string[]} cited  the names of the metrics to show besides the main ones
 */
export function showVerdict(answer, name, onTime, cited) {
  const { verdict, reason, story } = answer;
  const why = verdict === 'valid' ? 'The checker found no anomaly.' : story?.headline ?? reason ?? '';
  const metrics = shownMetrics(answer, cited).map(({ label, text, definition }) =>
    element('div', { title: definition ?? '' }, element('dt', {}, label), element('dd', {}, text)));
  const headline = () => [badge(answer), ' ', element('b', {}, `${name}:`), ` ${why}`];
  by('verdict').replaceChildren(element('p', {}, ...headline()), element('dl', {}, ...metrics));
  by('outcome').replaceChildren(...headline());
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
  ].filter(({ time }) => time < Infinity).sort((a, b) => a.time - b.time);
  const list = events.slice(0, EVENTS_MAX).map(({ time, text }) => element('li', {}, `${(time / 1e6).toFixed(3)} s  ${text}`));
  if (events.length > EVENTS_MAX) list.push(element('li', {}, `and ${events.length - EVENTS_MAX} more`));
  by('events').querySelector('ol')?.replaceChildren(...list);
}
