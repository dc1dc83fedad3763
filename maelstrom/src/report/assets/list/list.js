// The list of runs: filters and sorts it, and opens the comparison of two runs.

import { by, element } from '../cluster/dom.js';

/** Shows the runs that match all words of the filter. Words match by prefix, so `valid` does not match `invalid`. */
function filter() {
  const words = /** @type {HTMLInputElement} */ (by('filter')).value.toLowerCase().split(/\s+/);
  for (const row of rows) {
    const text = textOf(row);
    row.hidden = !words.every((word) => beginsIn(text, word));
  }
  by('count').textContent = `${rows.filter((row) => !row.hidden).length} runs`;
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
    if (!word || !/[\p{L}\p{N}]/u.test(text[at - 1] ?? '') || !/^[\p{L}\p{N}]/u.test(word)) return true;
  }
  return false;
}

/**
 * Sorts the runs by a column. Sorting by the same column again reverses the order.
 * @param {HTMLTableCellElement} head
 */
function sort(head) {
  const direction = head.ariaSort === 'ascending' ? -1 : 1;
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
  rows.sort((a, b) => direction * (isNumber ? number(a) - number(b) || 0 : text(a).localeCompare(text(b))));
  table.tBodies[0].append(...rows);
}

const table = /** @type {HTMLTableElement} */ (by('runs'));
const rows = [...table.tBodies[0].rows];
const heads = [...(table.tHead?.rows[0].cells ?? [])];
for (const head of heads.slice(1)) {
  const button = element('button', { textContent: head.textContent });
  button.onclick = () => sort(head);
  head.replaceChildren(button);
}
by('filter').addEventListener('input', filter);

const compare = /** @type {HTMLButtonElement} */ (by('compare'));
const selected = () => /** @type {HTMLInputElement[]} */ ([...table.querySelectorAll('input:checked')]).map((box) => box.value);
table.addEventListener('change', () => { compare.disabled = selected().length !== 2; });
compare.onclick = () => {
  const [b, a] = selected();
  location.href = `/compare?a=${encodeURIComponent(a)}&b=${encodeURIComponent(b)}`;
};
document.documentElement.dataset.ready = 'true';
