// What the browser remembers for the reader. If storage is blocked or full, values last until the page is closed.

const PREFIX = 'glomers.';

/** Values that the browser refused to store. @type {Map<string, string>} */
const unsaved = new Map();

/**
 * Returns a stored value, or `undefined` if there is none.
 * @param {string} key
 */
export function load(key) {
  try {
    return unsaved.get(key) ?? localStorage.getItem(PREFIX + key) ?? undefined;
  } catch {
    return undefined;
  }
}

/**
 * Stores a value, and returns whether it will survive a reload.
 * @param {string} key
 * @param {string} value
 */
export function save(key, value) {
  try {
    localStorage.setItem(PREFIX + key, value);
    unsaved.delete(key);
    return true;
  } catch {
    unsaved.set(key, value);
    return false;
  }
}

/**
 * Returns whether the reader has solved an official challenge.
 * @param {string} challenge  its number, such as `3c`
 */
export function isSolved(challenge) {
  return load(`solved.${challenge}`) !== undefined;
}

/** @param {string} challenge  its number, such as `3c` */
export function markSolved(challenge) {
  save(`solved.${challenge}`, 'yes');
}
