'use strict';

// Shows a tooltip for the plot's point that is nearest to the pointer. A click opens its operation in the timeline.

/** @typedef {{ x: number, y: number, path: SVGPathElement, operation: string | undefined }} Point */

/** How close the pointer must be to a point, in the plot's SVG units. */
const REACH = 18;

/**
 * Parses an axis attribute, `kind,from,to`. Returns a function from a position on the axis (0 to 1) to its value.
 * @param {string} text
 * @returns {(share: number) => number}
 */
function axis(text) {
  const [kind, from, to] = text.split(',');
  const value = (/** @type {number} */ share) => Number(from) + share * (Number(to) - Number(from));
  return kind === 'log' ? (share) => 10 ** value(share) : value;
}

/** @param {SVGSVGElement} plot */
function points(plot) {
  /** @type {Point[]} */
  const found = [];
  for (const path of /** @type {NodeListOf<SVGPathElement>} */ (plot.querySelectorAll('path[data-name]'))) {
    const operations = (path.dataset.ops ?? '').split(',');
    let number = 0;
    for (const [, x, y] of (path.getAttribute('d') ?? '').matchAll(/[ML](-?[\d.]+) (-?[\d.]+)/g)) {
      found.push({ x: Number(x), y: Number(y), path, operation: operations[number++] });
    }
  }
  return found;
}

/** @param {number} value */
function rounded(value) {
  return Math.abs(value) >= 1000 ? value.toFixed(0) : String(Number(value.toPrecision(3)));
}

/** @param {string} label */
function unit(label) {
  const found = /\(([^)]+)\)/.exec(label);
  return found ? ` ${found[1]}` : '';
}

/**
 * @param {SVGSVGElement} plot
 * @param {HTMLElement} tip
 */
function watch(plot, tip) {
  const { range = '', x: xAxis = '', y: yAxis = '', labels = '' } = plot.dataset;
  const [left, right, top, bottom] = range.split(',').map(Number);
  const [xValue, yValue] = [axis(xAxis), axis(yAxis)];
  const [xLabel, yLabel] = labels.split('|');
  const ring = document.createElementNS('http://www.w3.org/2000/svg', 'circle');
  ring.setAttribute('r', '5');
  ring.setAttribute('class', 'pick');
  ring.style.display = 'none';
  ring.style.pointerEvents = 'none';
  plot.append(ring);
  /** @type {Point[] | null} */
  let all = null;
  /** @type {Point | null} */
  let near = null;
  plot.addEventListener('pointermove', (event) => {
    all ??= points(plot);
    const box = plot.getBoundingClientRect();
    const scale = plot.viewBox.baseVal.width / box.width;
    const [x, y] = [(event.clientX - box.left) * scale, (event.clientY - box.top) * scale];
    near = null;
    let least = REACH;
    for (const point of all) {
      const distance = Math.hypot(point.x - x, point.y - y);
      if (distance < least) [near, least] = [point, distance];
    }
    ring.style.display = near ? '' : 'none';
    tip.hidden = !near;
    plot.style.cursor = near?.operation ? 'pointer' : '';
    if (!near) return;
    ring.setAttribute('cx', String(near.x));
    ring.setAttribute('cy', String(near.y));
    const values = [
      `${xLabel.replace(/\(.*/, '')} ${rounded(xValue((near.x - left) / (right - left)))}${unit(xLabel)}`,
      `${rounded(yValue((bottom - near.y) / (bottom - top)))}${unit(yLabel) || ` ${yLabel}`}`,
    ];
    tip.textContent = `${near.path.dataset.name}: ${values.join(', ')}`;
    tip.style.left = `${Math.min(event.clientX + 14, innerWidth - tip.offsetWidth - 8)}px`;
    tip.style.top = `${event.clientY + 16}px`;
  });
  plot.addEventListener('pointerleave', () => {
    tip.hidden = true;
    ring.style.display = 'none';
  });
  plot.addEventListener('click', () => {
    if (near?.operation) location.href = `timeline.html#i${near.operation}`;
  });
}

for (const plot of /** @type {NodeListOf<SVGSVGElement>} */ (document.querySelectorAll('svg.plot[data-range]'))) {
  watch(plot, /** @type {HTMLElement} */ (document.getElementById('tip')));
}
