// The path of a message between two spots: a straight line, or a curve around any spot that is in the way.

/** @typedef {import('./layout.js').Spot} Spot */

/**
 * A quadratic Bézier curve from the edge of one spot to the edge of another.
 * @typedef {object} Route
 * @property {number[]} from
 * @property {number[]} by  the control point
 * @property {number[]} to
 */

/**
 * Returns the path from `a` to `b`. The path from `b` to `a` follows the same curve.
 * @param {Spot} a
 * @param {Spot} b
 * @param {Iterable<Spot>} spots  all spots in the diagram
 * @returns {Route}
 */
export function route(a, b, spots) {
  const [dx, dy] = [b.x - a.x, b.y - a.y];
  const length = Math.hypot(dx, dy) || 1;
  const [ux, uy] = [dx / length, dy / length];
  let bow = 0;
  for (const spot of spots) {
    if (spot === a || spot === b || spot.kind === 'clients') continue;
    const along = (spot.x - a.x) * ux + (spot.y - a.y) * uy;
    const aside = Math.abs((spot.y - a.y) * ux - (spot.x - a.x) * uy);
    if (along > 0 && along < length && aside < spot.r * 0.9) bow = Math.max(bow, spot.r * 3.2);
  }
  // Bend to the same side in both directions.
  const side = a.id < b.id ? bow : -bow;
  return {
    from: [a.x + ux * a.r, a.y + uy * a.r],
    by: [(a.x + b.x) / 2 - uy * side, (a.y + b.y) / 2 + ux * side],
    to: [b.x - ux * b.r, b.y - uy * b.r],
  };
}

/**
 * Returns the point at the fraction `share` of a path, shifted `aside` pixels to the right of the direction of travel.
 * @param {Route} way
 * @param {number} share
 * @param {number} aside
 */
export function pointOn({ from, by, to }, share, aside) {
  const rest = 1 - share;
  const at = (/** @type {number} */ i) => rest * rest * from[i] + 2 * rest * share * by[i] + share * share * to[i];
  const [dx, dy] = [to[0] - from[0], to[1] - from[1]];
  const length = Math.hypot(dx, dy) || 1;
  return [at(0) - (dy / length) * aside, at(1) + (dx / length) * aside];
}

/**
 * Returns a path as the `d` attribute of an SVG path.
 * @param {Route} way
 */
export function pathOf({ from, by, to }) {
  const text = (/** @type {number[]} */ point) => point.map((value) => value.toFixed(1)).join(' ');
  return `M${text(from)}Q${text(by)} ${text(to)}`;
}
