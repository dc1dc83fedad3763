// Geometry and drawing helpers for arrows and labels on a canvas.

/** The position and width of a one-line label. @typedef {{ x: number, y: number, width: number }} Box */

/**
 * Returns whether two labels overlap.
 * @param {Box} a
 * @param {Box} b
 */
export function overlap(a, b) {
  return Math.abs(a.y - b.y) < 14 && a.x < b.x + b.width && b.x < a.x + a.width;
}

/**
 * Draws a line that ends in a cross if the message was lost, or else in an arrowhead if `hasHead` is set.
 * @param {CanvasRenderingContext2D} c
 * @param {number[]} line
 * @param {boolean} lost
 * @param {boolean} hasHead
 */
export function drawArrow(c, [x0, y0, x1, y1], lost, hasHead) {
  c.beginPath();
  c.moveTo(x0, y0);
  c.lineTo(x1, y1);
  if (lost) {
    for (const side of [-4, 4]) {
      c.moveTo(x1 - 4, y1 - side);
      c.lineTo(x1 + 4, y1 + side);
    }
  }
  c.stroke();
  if (lost || !hasHead) return;
  const length = Math.hypot(x1 - x0, y1 - y0) || 1;
  const [ux, uy] = [((x1 - x0) / length) * 8, ((y1 - y0) / length) * 8];
  c.beginPath();
  c.moveTo(x1, y1);
  c.lineTo(x1 - ux - uy * 0.4, y1 - uy + ux * 0.4);
  c.lineTo(x1 - ux + uy * 0.4, y1 - uy - ux * 0.4);
  c.fill();
}

/**
 * Returns the distance from a point to a line segment.
 * @param {number} x
 * @param {number} y
 * @param {number[]} line
 */
export function distanceTo(x, y, [x0, y0, x1, y1]) {
  const [dx, dy] = [x1 - x0, y1 - y0];
  const along = Math.min(1, Math.max(0, ((x - x0) * dx + (y - y0) * dy) / (dx * dx + dy * dy || 1)));
  return Math.hypot(x - x0 - along * dx, y - y0 - along * dy);
}
