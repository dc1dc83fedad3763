// The list of runs: filters and sorts it, and opens the comparison of two runs.

import { by, element } from '../cluster/dom.js';
import { keepChoice, keptChoice } from '../player/choices.js';
import { counted } from '../player/units.js';

/**
 * The order of the rows.
 * @typedef {object} Order
 * @property {string} column  the heading of the column, or '' for the newest run first
 * @property {number} direction  1 for ascending, -1 for descending
 */

/**
 * Updates the rows, the count and the button from the filter and the checkboxes.
 *
 * A run must match all words of the filter. Words match by prefix, so `valid` does not match `invalid`. `solved` and
 * `not solved` match only how a test has ended. A selected run stays in view, so that the button never compares a run
 * that the user cannot see.
 */
function show() {
  const words = filter.value.toLowerCase().replaceAll(/\s+/g, ' ').match(/not solved(?!\S)|\S+/g) ?? [];
  const matching = new Set(rows.filter((row) => {
    const text = textOf(row);
    return words.every((word) => (/^(not )?solved$/.test(word) ? statusesOf(row, words).includes(word) : beginsIn(text, word)));
  }));
  for (const row of rows) row.hidden = !matching.has(row) && !boxOf(row).checked;
  const others = rows.filter((row) => !row.hidden).length - matching.size;
  by('count').textContent = `${counted(matching.size, 'run')}${others ? `, and ${others} selected` : ''}`;
  compare.disabled = selected().length !== 2;
  keepChoice('filter', filter.value);
  keepChoice('selected', selected());
}

/**
 * Returns how a row's tests have ended. A run can belong to several tests, of which `words` may name some.
 * @param {HTMLTableRowElement} row
 * @param {string[]} words
 */
function statusesOf(row, words) {
  const tests = [.../** @type {NodeListOf<HTMLElement>} */ (row.querySelectorAll('[data-status]'))].map(({ dataset }) => dataset);
  const named = tests.filter(({ test = '' }) => words.includes(test));
  return (named.length ? named : tests).map(({ status }) => status);
}

/** @param {HTMLTableRowElement} row */
function boxOf(row) {
  return /** @type {HTMLInputElement} */ (row.querySelector('input'));
}

/** Returns the paths of the selected runs, newest first, however the table is sorted. */
function selected() {
  return rows.map(boxOf).filter((box) => box.checked).map((box) => box.value);
}

/**
 * Returns a row's text in lowercase, with a space between its elements.
 * @param {HTMLTableRowElement} row
 */
function textOf(row) {
  const walker = document.createTreeWalker(row, NodeFilter.SHOW_TEXT);
  let text = '';
  while (walker.nextNode()) text += ` ${walker.currentNode.textContent}`;
  return text.toLowerCase();
}

/**
 * Returns whether some word in `text` starts with `word`. A `word` that starts with punctuation matches anywhere.
 * @param {string} text
 * @param {string} word
 */
function beginsIn(text, word) {
  for (let at = text.indexOf(word); at >= 0; at = text.indexOf(word, at + 1)) {
    if (!/[\p{L}\p{N}]/u.test(text[at - 1] ?? '') || !/^[\p{L}\p{N}]/u.test(word)) return true;
  }
  return false;
}

/**
 * Sorts the table, if it has the column.
 * @param {Order} order
 */
function sort({ column, direction }) {
  const head = heads.find(({ textContent }) => textContent === column);
  if (!head) return;
  keepChoice('order', { column, direction });
  for (const other of heads) other.removeAttribute('aria-sort');
  head.ariaSort = direction > 0 ? 'ascending' : 'descending';
  const isNumber = head.classList.contains('n');
  const text = (/** @type {HTMLTableRowElement} */ row) => {
    const cell = row.cells[head.cellIndex];
    return cell.dataset.sort ?? cell.textContent ?? '';
  };
  // Rows without a number come last in both directions.
  const number = (/** @type {HTMLTableRowElement} */ row) => {
    const value = parseFloat(text(row));
    return Number.isNaN(value) ? Infinity * direction : value;
  };
  const sorted = [...rows].sort((a, b) => direction * (isNumber ? number(a) - number(b) || 0 : text(a).localeCompare(text(b))));
  table.tBodies[0].append(...sorted);
}

const filter = /** @type {HTMLInputElement} */ (by('filter'));
const compare = /** @type {HTMLButtonElement} */ (by('compare'));
const table = /** @type {HTMLTableElement} */ (by('runs'));
/** The rows in the order in which Eddy lists them, newest first. */
const rows = [...table.tBodies[0].rows];
const heads = [...(table.tHead?.rows[0].cells ?? [])];
for (const head of heads.slice(1)) {
  const column = head.textContent ?? '';
  const button = element('button', { textContent: column });
  button.onclick = () => sort({ column, direction: head.ariaSort === 'ascending' ? -1 : 1 });
  head.replaceChildren(button);
}
filter.addEventListener('input', show);
table.addEventListener('change', show);
compare.onclick = () => {
  const [newer, baseline] = selected();
  location.href = `/compare?a=${encodeURIComponent(baseline)}&b=${encodeURIComponent(newer)}`;
};

filter.value = keptChoice('filter', filter.value);
const keptRuns = keptChoice('selected', selected());
for (const box of rows.map(boxOf)) box.checked = keptRuns.includes(box.value);
sort(keptChoice('order', { column: '', direction: 1 }));
show();
document.documentElement.dataset.ready = 'true';
