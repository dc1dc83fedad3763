// The tables that compare the steps of a lesson.

import { element } from '../../../maelstrom/src/report/assets/cluster/dom.js';
import { badge } from './verdict.js';

/**
 * A row of a table, with the metrics to show.
 * @typedef {Pick<import('./clusters.js').Answer, 'step' | 'setting' | 'verdict' | 'panel'>} StepResult
 */

/**
 * Returns a table with a row for each step, above the definitions of its latencies.
 * @param {(string | Node)[]} caption
 * @param {StepResult[]} results
 * @param {string | undefined} current  the step whose row shows the run on the page
 * @param {(step: string) => void} onStep
 */
export function stepTable(caption, results, current, onStep) {
  // A metric can be absent from some runs, so the run with the most metrics decides their order.
  const metrics = results
    .map(({ panel }) => panel)
    .sort((a, b) => b.length - a.length)
    .flat();
  const columns = [...new Map(metrics.map((metric) => [metric.label, metric])).values()];
  const headings = columns.map(({ heading }) => element('th', { className: 'n' }, heading));
  const rows = results.map((result) => {
    const button = element('button', { textContent: result.step, onclick: () => onStep(result.step) });
    if (result.step === current) button.setAttribute('aria-current', 'step');
    const texts = columns.map(({ label }) => result.panel.find((metric) => metric.label === label)?.text ?? '–');
    const cells = texts.map((text) => element('td', { className: 'n' }, text));
    return element('tr', {}, element('td', {}, button), element('td', {}, badge(result)), ...cells);
  });
  const titles = element('tr', { className: 'titles' }, element('td'), element('td'), ...titleCells(columns));
  const table = element(
    'table',
    {},
    element('caption', {}, element('div', {}, ...caption)),
    ...(columns.some(({ title }) => title) ? [titles] : []),
    element('tr', {}, element('th', {}, 'step'), element('th', {}, 'verdict'), ...headings),
    ...rows,
  );
  const definitions = new Set(metrics.flatMap(({ definition }) => definition ?? []));
  return element('div', {}, element('div', { className: 'scroll' }, table), ...[...definitions].map(tableNote));
}

/**
 * Returns the cells above the headings. Adjacent columns with the same title share a cell.
 * @param {import('./clusters.js').PanelMetric[]} columns
 */
function titleCells(columns) {
  /** @type {HTMLTableCellElement[]} */
  const cells = [];
  for (const { title } of columns) {
    const last = cells.at(-1);
    if (last?.textContent === title) last.colSpan += 1;
    else cells.push(element('th', { className: 'n' }, title));
  }
  return cells;
}

/**
 * Returns a note that takes the place of a table.
 * @param {string} text
 */
export function tableNote(text) {
  return element('p', { className: 'quiet' }, text);
}
