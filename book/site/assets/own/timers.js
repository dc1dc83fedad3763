// Timers in simulated time.

/** @typedef {{ due: number, number: number, run: () => void, isOff: boolean }} Timer */

/** The timers of all nodes, as a heap. Of two timers that are due at the same time, the older one fires first. */
export class Timers {
  constructor() {
    /** @type {Timer[]} */
    this.heap = [];
    this.count = 0;
    /** The number of timers that have neither fired nor been cancelled. */
    this.pending = 0;
  }

  /**
   * @param {number} due  in microseconds
   * @param {() => void} run
   * @returns {Timer}
   */
  set(due, run) {
    const timer = { due, number: this.count++, run, isOff: false };
    const { heap } = this;
    let at = heap.length;
    for (let above; at > 0 && isBefore(timer, heap[(above = (at - 1) >> 1)]); at = above) heap[at] = heap[above];
    heap[at] = timer;
    this.pending++;
    return timer;
  }

  /** @param {Timer} timer */
  cancel(timer) {
    if (!timer.isOff) this.pending--;
    timer.isOff = true;
  }

  /** The earliest timer that is still on. */
  get first() {
    while (this.heap[0]?.isOff) this.take();
    return /** @type {Timer | undefined} */ (this.heap[0]);
  }

  /** Removes the earliest timer. */
  take() {
    const { heap } = this;
    this.cancel(heap[0]);
    const last = /** @type {Timer} */ (heap.pop());
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      let below = 2 * at + 1;
      if (below + 1 < heap.length && isBefore(heap[below + 1], heap[below])) below++;
      if (below >= heap.length || !isBefore(heap[below], last)) break;
      heap[at] = heap[below];
      at = below;
    }
    heap[at] = last;
  }
}

/**
 * @param {Timer} a
 * @param {Timer} b
 */
function isBefore(a, b) {
  return a.due < b.due || (a.due === b.due && a.number < b.number);
}
