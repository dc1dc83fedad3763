// Shows the metrics, the verdict so far, and the workload's table.

import { by, element, write } from '../../report/assets/cluster/dom.js';
import { byName } from '../../report/assets/cluster/order.js';

/** @typedef {import('./feed.js').News} News */

/** The name of each metric in an event, by the ID of the element that shows it. */
const METRICS = { rate: 'operations-per-second', cost: 'messages-per-operation', median: 'median-latency-ms', slowest: '99th-latency-ms' };

const ENDING = 'The run is ending. Eddy waits for the last operations, and then checks the history.';

export class Findings {
  constructor() {
    this.table = '';
    this.crashes = '';
  }

  /**
   * @param {News} news
   * @param {boolean} isEnding  whether a user has ended the run
   */
  show({ nodes, figures, verdict, table, 'is-over': isOver }, isEnding) {
    by('lost').hidden = true;
    showMetrics(figures);
    const crashed = Object.keys(nodes).filter((node) => nodes[node].crash).sort(byName);
    this.verdict(verdict, crashed, isOver);
    // The explanation of a run that a crash has aborted includes that crash's report.
    this.showCrashes(crashed.map((node) => nodes[node].crash?.report ?? '').filter((report) => !verdict?.explanation?.includes(report)));
    by('stop').hidden = isEnding || isOver;
    by('over').hidden = !isEnding && !isOver;
    if (isOver && verdict) this.end(verdict);
    else write(by('over'), ENDING);
    const text = JSON.stringify(table);
    if (text !== this.table) {
      this.table = text;
      this.draw(table);
    }
  }

  /** Withdraws the verdict and the metrics until the next event. The explanation of an anomaly stays. */
  showLost() {
    by('lost').hidden = false;
    showMetrics({});
    showStatus('unknown', 'connection lost', 'There is no current verdict, because the page has lost its connection to Eddy.');
  }

  /**
   * @param {News['verdict']} checked
   * @param {string[]} crashed  the nodes that have crashed during the run
   * @param {boolean} isOver
   */
  verdict(checked, crashed, isOver) {
    const { verdict = '', anomalies = [], explanation, until = 0, directory } = checked ?? {};
    const crashes = `${crashed.length > 2 ? `${crashed.length} nodes` : crashed.join(' and ')} crashed`;
    const hasFinding = verdict !== '' && !verdict.startsWith('nothing');
    // Leave out unnamed anomalies, which have the verdict as their name.
    const names = anomalies.filter((name) => name !== verdict).join(', ');
    const checkedUntil = `up to ${until.toFixed(1)} s`;
    if (isOver) {
      const isQualified = verdict === 'valid' && crashed.length > 0;
      const sentence = `The run is over. ${directory ? `Its pages and files are in ${directory}.` : ''}`;
      showStatus(isQualified ? 'unknown' : verdict, crashed.length ? `${verdict}, ${isQualified ? 'but' : 'and'} ${crashes}` : verdict, sentence);
    } else if (hasFinding) showStatus(verdict, names || `${verdict} so far`, `${verdict}, ${checkedUntil}`);
    else if (crashed.length) showStatus('unknown', crashes, `${crashes}.${verdict && ` The history has no anomaly ${checkedUntil}.`}`);
    else if (verdict) showStatus('ok', `${verdict} so far`, `${verdict}, ${checkedUntil}`);
    else showStatus('running', 'no verdict yet', 'The checkers run every few seconds.');
    by('explanation').hidden = !explanation;
    write(by('explanation'), explanation ?? '');
  }

  /** @param {string[]} reports */
  showCrashes(reports) {
    const text = reports.join();
    if (text === this.crashes) return;
    this.crashes = text;
    by('crashes').replaceChildren(...reports.map((report) => element('pre', { className: 'why' }, report)));
  }

  /**
   * Shows the finished run's metrics, and links to its player. The last event carries the player's HTML, because Eddy
   * exits when the run ends.
   * @param {NonNullable<News['verdict']>} verdict
   */
  end({ metrics, player }) {
    by('recent').hidden = true;
    by('metrics').hidden = !metrics;
    write(by('metrics'), `Whole run: ${metrics}`);
    const host = by('over');
    // Remove the navigation, because its relative links don't work from a blob URL.
    const page = player?.replace(/<nav[^]*?<\/nav>/, '') ?? '';
    const address = page && URL.createObjectURL(new Blob([page], { type: 'text/html' }));
    host.replaceChildren('The run is over. ', address ? element('a', { href: address, target: '_blank' }, 'Open it in the player') : '');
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

/** @param {News['figures']} metrics */
function showMetrics(metrics) {
  for (const [id, name] of Object.entries(METRICS)) {
    const value = metrics[name];
    write(by(id), value === null || value === undefined ? '–' : value.toFixed(value >= 100 ? 0 : 1));
  }
}

/**
 * @param {string} tone  the CSS class of the badge
 * @param {string} label  the text of the badge
 * @param {string} sentence  the text of the verdict's panel
 */
function showStatus(tone, label, sentence) {
  by('verdict').className = `verdict ${tone}`;
  write(by('verdict'), label);
  write(by('judged'), sentence);
}
