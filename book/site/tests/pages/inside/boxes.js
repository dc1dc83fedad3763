// Finds labels and markers that cover each other, or that are cut off, by their boxes.

import { all, isVisible, one } from './actions.js';
import { seek } from './playback.js';

/** Boxes may share this many pixels, because their edges are rounded. */
const TOLERANCE = 1;

/**
 * Returns a sentence for each pair of elements that overlap, and for each element that reaches beyond the frame.
 * @param {Element} frame
 * @param {Element[]} elements
 */
export function coveredBoxes(frame, elements) {
  const edge = frame.getBoundingClientRect();
  const boxes = elements
    .filter(isVisible)
    .map((element) => ({
      name: element.textContent || element.getAttribute('class'),
      box: element.getBoundingClientRect(),
    }))
    .filter(({ box }) => box.width > 0);
  return boxes.flatMap(({ name, box }, i) => {
    const overhang = Math.max(
      edge.left - box.left,
      box.right - edge.right,
      edge.top - box.top,
      box.bottom - edge.bottom,
    );
    const covered = boxes.slice(0, i).filter((other) => overlap(box, other.box) > TOLERANCE);
    return [
      ...(overhang > TOLERANCE ? [`“${name}” is cut off`] : []),
      ...covered.map((other) => `“${name}” covers “${other.name}”`),
    ];
  });
}

/**
 * @param {DOMRect} a
 * @param {DOMRect} b
 */
function overlap(a, b) {
  const width = Math.min(a.right, b.right) - Math.max(a.left, b.left);
  return Math.min(width, Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top));
}

/** Returns what is covered or cut off among the cluster's labels and clients, and among the timeline's markers. */
export function clusterFaults() {
  const labels = all('#cluster :is(.note, .wall-name)');
  const shapes = all('#cluster :is(.disc, .client)');
  // The boxes of two circles can overlap while the circles do not, so each shape is compared only with the labels.
  const inCluster = shapes.flatMap((shape) => coveredBoxes(one('#cluster'), [shape, ...labels]));
  return [...new Set(inCluster), ...coveredBoxes(one('#marks'), all('#marks > *'))];
}

/** Moves through the part of the run in view, and collects the faults and the clients' labels during partitions. */
export async function clusterFaultsWhilePartitioned() {
  const faults = new Set();
  let labelCount = 0;
  for (let step = 0; step < 10; step++) {
    await seek('PageUp');
    if (all('#cluster .wall').length === 0) continue;
    labelCount += all('#cluster .note').filter((label) => label.textContent).length;
    for (const fault of clusterFaults()) faults.add(fault);
  }
  return { faults: [...faults], labelCount };
}
