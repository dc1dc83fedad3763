// Helpers for sorting and binary search.

/** Compares names in natural order, so n2 comes before n10. */
export const byName = new Intl.Collator('en', { numeric: true }).compare;

/**
 * Returns the first index below `count` for which `holds` is true, or `count` if there is none. This is a binary
 * search, so `holds` must stay true for all later indices.
 * @param {number} count
 * @param {(index: number) => boolean} holds
 */
export function firstIndex(count, holds) {
  let [low, high] = [0, count];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
