// The states that nodes report about themselves, indexed by time.
//
// A state is a JSON object. A few fields, such as `role` and `log`, are drawn specially, and the others become tables
// or lines of text. See maelstrom/docs/live.md.

import { byName, firstIndex } from './order.js';

/**
 * An entry of a log.
 * @typedef {object} Entry
 * @property {number} index  starts at 1
 * @property {string} term  empty if the log has no terms
 * @property {string} text
 * @property {boolean} isSafe  whether it is committed, as far as the node knows
 */

/** @typedef {{ name: string, columns: string[], rows: [string, ...string[]][] }} Table */

/**
 * A parsed state.
 * @typedef {object} State
 * @property {string} role  empty if it has none
 * @property {string} term
 * @property {Entry[] | null} log  the tail of the log
 * @property {number} last  the index of the last entry
 * @property {number} committed
 * @property {string[] | null} has  the members of a set
 * @property {Table[]} tables
 * @property {[string, string][]} lines  the remaining fields, as pairs of a name and a value
 */

/** A node's state reports, in chronological order. @typedef {{ times: number[], said: unknown[] }} Course */

/** The fields that are drawn specially. */
const FORMED = ['role', 'term', 'log', 'before', 'committed', 'has'];

/** The number of `--type-N` colors in the style sheet. */
const COLOURS = 5;

/** A report that is merged into the node's previous state. */
class Change {
  /** @param {unknown} fields */
  constructor(fields) {
    this.fields = fields;
  }
}

export class States {
  constructor() {
    /** @type {Map<string, Course>} */
    this.courses = new Map();
    /** A cache of the most recently parsed state of each node. @type {Map<string, { of: unknown, state: State }>} */
    this.read = new Map();
    /** Whether any state has a role or a log. If so, the diagram draws larger nodes. */
    this.hasForms = false;
    /** The terms of log entries, numbered in the order of their appearance. @type {Map<string, number>} */
    this.terms = new Map();
  }

  /**
   * Records a state that a node reported at time `at`.
   * @param {number} at
   * @param {string} node
   * @param {unknown} said
   * @param {boolean} [isChange]  whether `said` is a change to the previous state instead of a whole state
   */
  add(at, node, said, isChange = false) {
    let course = this.courses.get(node);
    if (!course) this.courses.set(node, course = { times: [], said: [] });
    const place = firstIndex(course.times.length, (i) => /** @type {Course} */ (course).times[i] > at);
    course.times.splice(place, 0, at);
    course.said.splice(place, 0, isChange ? new Change(said) : said);
    this.hasForms ||= typeof said === 'object' && said !== null && ('role' in said || 'log' in said);
    const { log } = Object(said);
    for (const entry of Array.isArray(log) ? log : []) {
      const term = text(entry?.term);
      if (term && !this.terms.has(term)) this.terms.set(term, this.terms.size);
    }
  }

  /**
   * Returns the CSS color for the log entries of a term. Consecutive terms get different colors.
   * @param {string} term
   */
  colourOf(term) {
    const place = this.terms.get(term);
    return place === undefined ? 'var(--link)' : `var(--type-${place % COLOURS})`;
  }

  /**
   * Returns a node's state at a time, or `undefined` if it has not reported one yet.
   * @param {string} node
   * @param {number} now
   * @returns {State | undefined}
   */
  at(node, now) {
    const course = this.courses.get(node);
    if (!course) return undefined;
    const index = firstIndex(course.times.length, (i) => course.times[i] > now) - 1;
    const said = course.said[index];
    if (said === undefined) return undefined;
    let read = this.read.get(node);
    if (read?.of !== said) this.read.set(node, read = { of: said, state: stateOf(wholeAt(course.said, index)) });
    return read?.state;
  }

  /**
   * Returns the states of all nodes that have reported one, sorted by node name.
   * @param {number} now
   * @returns {[string, State][]}
   */
  all(now) {
    const names = [...this.courses.keys()].sort(byName);
    const found = names.map((name) => /** @type {const} */ ([name, this.at(name, now)]));
    return /** @type {[string, State][]} */ (found.filter(([, state]) => state));
  }

  /**
   * Returns the progress ring and label of each node that reports neither a role nor a log. A node that reports a set
   * shows how many of the cluster's values it has. Any other node shows one field of its state.
   * @param {number} now
   * @returns {Map<string, import('./cluster.js').Knowledge>}
   */
  knowledge(now) {
    const states = this.all(now).filter(([, { role, log }]) => !role && !log);
    const all = new Set(states.flatMap(([, { has }]) => has ?? [])).size;
    return new Map(states.map(([node, { has, lines, tables: [table] }]) => {
      if (has) return [node, { has: all ? has.length / all : 0, lacks: 0, text: `${has.length} of ${all}` }];
      const isSome = (/** @type {[string, string]} */ [, value]) => value !== 'none' && value !== '0';
      const line = lines.find(([name]) => name === 'value') ?? lines.find(isSome) ?? lines[0];
      return [node, { has: 0, lacks: 0, text: line ? line.join(' ') : table ? `${table.name}: ${table.rows.length}` : '' }];
    }));
  }

  /**
   * Discards reports that were superseded before `time`, once a node has at least 100 of them.
   * @param {number} time
   */
  forget(time) {
    for (const course of this.courses.values()) {
      const old = lastWhole(course.said, firstIndex(course.times.length, (i) => course.times[i] > time) - 1);
      if (old < 100) continue;
      course.times.splice(0, old);
      course.said.splice(0, old);
    }
  }
}

/**
 * Returns the index of the last whole state up to an index.
 * @param {unknown[]} reports
 * @param {number} index
 */
function lastWhole(reports, index) {
  while (index > 0 && reports[index] instanceof Change) index--;
  return index;
}

/**
 * Returns the whole state after a report.
 * @param {unknown[]} reports
 * @param {number} index
 */
function wholeAt(reports, index) {
  const first = lastWhole(reports, index);
  if (first === index) return reports[index];
  const changes = /** @type {Change[]} */ (reports.slice(first + 1, index + 1));
  return changes.reduce((state, { fields }) => merged(state, fields), structuredClone(reports[first]));
}

/**
 * Merges a change into a value, which it may modify: objects field by field, and lists by appending. Any other change
 * replaces the value.
 * @param {unknown} value
 * @param {unknown} change
 * @returns {unknown}
 */
function merged(value, change) {
  if (Array.isArray(value) && Array.isArray(change)) {
    for (const item of change) value.push(item);
    return value;
  }
  if (!isObject(value) || !isObject(change)) return structuredClone(change);
  for (const [name, field] of Object.entries(change)) {
    value[name] = merged(Object.hasOwn(value, name) ? value[name] : undefined, field);
  }
  return value;
}

/**
 * @param {unknown} value
 * @returns {value is Record<string, unknown>}
 */
function isObject(value) {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Parses a reported state.
 * @param {unknown} said
 * @returns {State}
 */
export function stateOf(said) {
  const fields = /** @type {Record<string, unknown>} */ (typeof said === 'object' && said !== null ? said : { says: said });
  const { role, term, log, before, committed, has } = fields;
  const isLog = Array.isArray(log);
  const [first, safe] = [Number(before) || 0, Number(committed) || 0];
  /** @type {State} */
  const state = {
    role: role === undefined ? '' : text(role), term: term === undefined ? '' : text(term),
    log: isLog ? log.map((entry, i) => entryOf(entry, first + i + 1, safe)) : null,
    last: isLog ? first + log.length : 0, committed: isLog ? safe : 0,
    has: Array.isArray(has) ? has.map(text) : null, tables: [], lines: [],
  };
  for (const [name, value] of Object.entries(fields)) {
    const isFormed = FORMED.includes(name) && (isLog || !['log', 'before', 'committed'].includes(name)) && (name !== 'has' || state.has);
    if (isFormed || value === null) continue;
    const title = name.replaceAll('_', ' ');
    if (typeof value === 'object' && !Array.isArray(value)) state.tables.push(tableOf(title, value));
    else state.lines.push([title, text(value) || 'none']);
  }
  return state;
}

/**
 * @param {unknown} entry
 * @param {number} index
 * @param {number} committed
 * @returns {Entry}
 */
function entryOf(entry, index, committed) {
  const isSafe = index <= committed;
  if (typeof entry !== 'object' || entry === null || Array.isArray(entry)) return { index, term: '', text: text(entry), isSafe };
  const { term, ...rest } = /** @type {Record<string, unknown>} */ (entry);
  return { index, term: term === undefined ? '' : text(term), text: Object.values(rest).map(text).join(' '), isSafe };
}

/**
 * Converts an object to a table with one row per key. If the values are objects, their fields become the columns.
 * @param {string} name
 * @param {object} value
 * @returns {Table}
 */
function tableOf(name, value) {
  const entries = Object.entries(value).sort(([a], [b]) => byName(a, b));
  const columns = [...new Set(entries.flatMap(([, row]) => (isObject(row) ? Object.keys(row) : [])))];
  return { name, columns: columns.map((column) => column.replaceAll('_', ' ')), rows: entries.map(([key, row]) =>
    [key, ...(isObject(row) ? columns.map((column) => (column in row ? text(row[column]) : '')) : [text(row)])]) };
}

/**
 * Formats a value compactly: arrays without brackets, and strings without quotes.
 * @param {unknown} value
 * @returns {string}
 */
function text(value) {
  if (typeof value === 'string') return value;
  if (Array.isArray(value)) return value.map(text).join(', ');
  return JSON.stringify(value) ?? '';
}
