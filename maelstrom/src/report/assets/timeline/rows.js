// Lays out the timeline, with a row for each invocation and each completion, and a column for each process. Rows follow
// the order of events instead of their times, so concurrent operations overlap on the page, and none is too short to
// see.

import { byName, firstIndex } from '../cluster/order.js';
import { sums } from '../player/unpack.js';

/** @typedef {import('../player/load.js').OperationColumns} OperationColumns */

/**
 * @typedef {object} TimelineData
 * @property {OperationColumns} ops
 * @property {string[]} fs  the functions of operations
 * @property {string[]} outcomes
 * @property {{ name: string, from: number, to: number, where: string }[]} faults
 * @property {number[]} anomalies  the history indices of the anomalous operations, most important first
 * @property {boolean} messages  whether the report has a player page
 * @property {Record<string, string>} nodes  the node of each process
 * @property {Record<string, string>} clients  the client name of each process, such as `c7`
 */

export class Rows {
  /** @param {TimelineData} data */
  constructor({ ops, anomalies }) {
    this.ops = ops;
    this.count = ops.i.length;
    this.index = sums(ops.i);
    this.time = sums(ops.t);
    /** Maps the history index of an invocation or completion to its operation. @type {Map<number, number>} */
    this.operationAt = new Map();
    /** @type {{ entry: number, operation: number, time: number }[]} */
    const entries = [];
    for (let op = 0; op < this.count; op++) {
      this.operationAt.set(this.index[op], op);
      entries.push({ entry: this.index[op], operation: op, time: this.time[op] });
      if (ops.e[op] < 0) continue;
      this.operationAt.set(this.index[op] + ops.e[op], op);
      entries.push({ entry: this.index[op] + ops.e[op], operation: op, time: this.time[op] + ops.l[op] });
    }
    entries.sort((a, b) => a.entry - b.entry);
    this.times = entries.map(({ time }) => time);
    this.first = new Int32Array(this.count).fill(-1);
    this.last = new Int32Array(this.count);
    entries.forEach(({ operation }, row) => {
      if (this.first[operation] < 0) this.first[operation] = row;
      this.last[operation] = row;
    });
    // An operation that never completed extends to the last row. `latest` is the running maximum of `last`, which lets
    // `between` use binary search.
    this.latest = new Int32Array(this.count);
    let latest = 0;
    for (let op = 0; op < this.count; op++) {
      if (ops.e[op] < 0) this.last[op] = this.times.length - 1;
      this.latest[op] = latest = Math.max(latest, this.last[op]);
    }
    this.processes = [...new Set(ops.p)].sort(byName);
    /** The anomalous operations, in chronological order. */
    this.wrong = [...new Set(anomalies.flatMap((entry) => this.operationAt.get(entry) ?? []))].sort((a, b) => a - b);
    /** The most important anomalous operation, which the page shows first, or -1 if there is none. */
    this.worst = this.operationAt.get(anomalies[0]) ?? -1;
  }

  get length() {
    return this.times.length;
  }

  /**
   * Returns the operations that overlap the rows from `from` to `to`, inclusive.
   * @param {number} from
   * @param {number} to
   */
  between(from, to) {
    const low = firstIndex(this.count, (op) => this.latest[op] >= from);
    const high = firstIndex(this.count, (op) => this.first[op] > to);
    /** @type {number[]} */
    const found = [];
    for (let op = low; op < high; op++) if (this.last[op] >= from) found.push(op);
    return found;
  }

  /** @param {number} time */
  rowAt(time) {
    return firstIndex(this.length, (row) => this.times[row] >= time);
  }
}
