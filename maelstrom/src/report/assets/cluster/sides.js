// Works out which nodes can reach each other during a partition.

/** @typedef {import('./recording.js').Fault} Fault */

/**
 * Returns whether a fault blocks messages from `from` to `to`.
 * @param {Fault[]} faults  the active faults
 * @param {string} from
 * @param {string} to
 */
export function isCut(faults, from, to) {
  return faults.some((fault) => fault.blocked?.[to]?.includes(from));
}

/**
 * Returns the sides of a partition, largest first. Two nodes are on the same side if a chain of links connects them,
 * each of which works in both directions.
 * @param {string[]} nodes
 * @param {Fault[]} faults  the active faults
 * @returns {string[][]}
 */
export function sides(nodes, faults) {
  const cuts = faults.filter((fault) => fault.blocked && Object.keys(fault.blocked).length);
  if (!cuts.length) return [nodes];
  const left = new Set(nodes);
  const groups = [];
  for (const first of nodes) {
    if (!left.delete(first)) continue;
    const group = [first];
    for (const node of group) {
      for (const other of left) {
        if (isCut(cuts, node, other) || isCut(cuts, other, node)) continue;
        left.delete(other);
        group.push(other);
      }
    }
    groups.push(nodes.filter((node) => group.includes(node)));
  }
  return groups.sort((a, b) => b.length - a.length);
}
