// Shows the metrics, the verdict so far, and the workload's table.

import { by, element, write } from '../../report/assets/cluster/dom.js';

/** @typedef {import('./feed.js').News} News */

export class Findings {
  constructor() {
    this.table = '';
  }

  /** @param {News} news */
  show({ figures, verdict, table, 'is-over': isOver }) {
    const figure = (/** @type {string} */ id, /** @type {string} */ name, digits = 1) => {
      const value = figures[name];
      write(by(id), value === null || value === undefined ? '–' : value.toFixed(value >= 100 ? 0 : digits));
    };
    figure('rate', 'operations-per-second');
    figure('cost', 'messages-per-operation');
    figure('median', 'median-latency-ms');
    figure('slowest', '99th-latency-ms');
    if (verdict) this.verdict(verdict, isOver);
    if (isOver && verdict) this.end(verdict);
    const text = JSON.stringify(table);
    if (text !== this.table) {
      this.table = text;
      this.draw(table);
    }
  }

  /**
   * @param {NonNullable<News['verdict']>} verdict
   * @param {boolean} isOver
   */
  verdict({ verdict, anomalies = [], explanation, until, directory }, isOver) {
    const badge = by('verdict');
    badge.className = `verdict ${verdict.startsWith('nothing') ? 'ok' : verdict}`;
    // Leave out unnamed anomalies, which have the verdict as their name.
    const names = anomalies.filter((name) => name !== verdict);
    write(badge, names.length ? names.join(', ') : isOver ? verdict : `${verdict} so far`);
    write(by('judged'), isOver ? `The run is over. ${directory ? `Its pages and files are in ${directory}.` : ''}`
      : `${verdict}, up to ${(until ?? 0).toFixed(1)} s`);
    by('explanation').hidden = !explanation;
    write(by('explanation'), explanation ?? '');
  }

  /**
   * Shows where the finished run is stored, and links to its player. The last event carries the player's HTML, because
   * Eddy exits when the run ends.
   * @param {NonNullable<News['verdict']>} verdict
   */
  end({ directory, player }) {
    const host = by('over');
    host.hidden = false;
    // Remove the navigation, because its relative links don't work from a blob URL.
    const page = player?.replace(/<nav[^]*?<\/nav>/, '') ?? '';
    const address = page && URL.createObjectURL(new Blob([page], { type: 'text/html' }));
    host.replaceChildren('The run is over. ', address ? element('a', { href: address, target: '_blank' }, 'Open it in the player') : '',
      directory ? ` Its pages are in ${directory}.` : '');
  }

  /** @param {News['table']} table */
  draw(table) {
    const host = by('table');
    host.hidden = !table;
    if (!table) return;
    const cells = (/** @type {'td' | 'th'} */ name, /** @type {string[]} */ texts) => texts.map((text) => element(name, {}, text));
    host.replaceChildren(element('h2', {}, table.title), element('div', { className: 'scroll' }, element('table', {},
      element('tr', {}, ...cells('th', table.columns)),
      ...table.rows.map(({ cells: texts, is_wrong: isWrong }) => element('tr', { className: isWrong ? 'wrong' : '' }, ...cells('td', texts))))));
  }
}
