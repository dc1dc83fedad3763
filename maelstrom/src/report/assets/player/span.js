// The visible time range, which can be zoomed from the whole run down to microseconds.

/** The shortest range, in microseconds. */
const SPAN_MIN = 20;

export class Span {
  /**
   * @param {number} first
   * @param {number} last
   * @param {() => void} onChange
   */
  constructor(first, last, onChange) {
    this.bounds = [first, Math.max(last, first + 1000)];
    this.from = this.bounds[0];
    this.to = this.bounds[1];
    this.onChange = onChange;
  }

  get length() {
    return this.to - this.from;
  }

  get isWhole() {
    return this.from <= this.bounds[0] && this.to >= this.bounds[1];
  }

  /**
   * Sets the visible range, clamped to the run's bounds.
   * @param {number} from
   * @param {number} to
   */
  show(from, to) {
    const [first, last] = this.bounds;
    const length = Math.min(Math.max(to - from, SPAN_MIN), last - first);
    const start = Math.min(Math.max((from + to - length) / 2, first), last - length);
    if (start === this.from && start + length === this.to) return;
    [this.from, this.to] = [start, start + length];
    this.onChange();
  }

  showAll() {
    this.show(...(/** @type {[number, number]} */ (this.bounds)));
  }

  /**
   * @param {number} factor
   * @param {number} centre  the time whose position on screen stays fixed
   */
  zoom(factor, centre) {
    this.show(centre - (centre - this.from) * factor, centre + (this.to - centre) * factor);
  }

  /** @param {number} share  the distance to pan, as a fraction of the visible range */
  pan(share) {
    this.show(this.from + share * this.length, this.to + share * this.length);
  }

  /**
   * Pans to a time if it is outside the visible range.
   * @param {number} time
   */
  follow(time) {
    if (time >= this.from && time <= this.to) return;
    this.show(time - this.length * 0.1, time + this.length * 0.9);
  }

  /**
   * Returns a time's position in the visible range, from 0 at its start to 1 at its end.
   * @param {number} time
   */
  place(time) {
    return (time - this.from) / this.length;
  }

  /** @param {number} place */
  time(place) {
    return this.from + place * this.length;
  }
}

/**
 * Returns the ticks of a time axis, with their labels. The interval is 1, 2 or 5 times a power of ten.
 * @param {Span} span
 * @param {number} most  the maximum number of ticks
 */
export function ticks(span, most) {
  const least = span.length / Math.max(1, most);
  const power = 10 ** Math.floor(Math.log10(least));
  const step = power * ([1, 2, 5].find((factor) => factor * power >= least * 0.999) ?? 10);
  const digits = Math.max(0, Math.ceil(-Math.log10(step / 1e6) - 1e-9));
  const found = [];
  for (let time = Math.ceil(span.from / step) * step; time <= span.to; time += step) {
    found.push({ time, text: `${(time / 1e6).toFixed(digits)} s` });
  }
  return found;
}
