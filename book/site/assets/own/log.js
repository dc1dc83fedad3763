// What the nodes log during a run, kept within a fixed size.

import { format } from 'node-inspect-extracted';

/**
 * A line of the log. `at` is in microseconds.
 * @typedef {{ node: string, at: number, text: string }} Note
 */
/**
 * An error with its first occurrence, the line of the reader's code, and the number of occurrences.
 * @typedef {Note & { line?: number, count: number }} Failure
 */
/** @typedef {{ notes: Note[], omitted: number, failures: Failure[] }} Output */

const NOTES_MAX = 500;
const FAILURES_MAX = 20;
/** The longest note, in characters. */
const LENGTH_MAX = 4000;

export class Log {
  constructor() {
    /** @type {Note[]} */
    this.notes = [];
    this.omitted = 0;
    /** @type {Map<string, Failure>} */
    this.failures = new Map();
  }

  /**
   * Adds the arguments of a `console.log` call, formatted as in Node.js.
   * @param {string} node
   * @param {number} at
   * @param {unknown[]} values
   */
  print(node, at, values) {
    if (this.notes.length >= NOTES_MAX) {
      this.omitted++;
      return;
    }
    // A stack trace would show the lines of the instrumented code.
    const text = format(...values.map((value) => (value instanceof Error ? `${value}` : value)));
    this.notes.push({ node, at, text: text.length > LENGTH_MAX ? `${text.slice(0, LENGTH_MAX)}…` : text });
  }

  /**
   * Adds an error. Errors from one line that differ only in their numbers count as one.
   * @param {Note & { line?: number }} failure
   */
  fail(failure) {
    const text = failure.text.slice(0, LENGTH_MAX);
    const key = `${failure.line} ${text.replace(/\d+/g, '')}`;
    const known = this.failures.get(key);
    if (known) known.count++;
    else if (this.failures.size < FAILURES_MAX) this.failures.set(key, { ...failure, text, count: 1 });
  }

  /** @returns {Output} */
  get output() {
    return { notes: this.notes, omitted: this.omitted, failures: [...this.failures.values()] };
  }
}
