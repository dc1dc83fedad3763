// Computes the layout of the cluster diagram. Nodes form a ring, with their clients outside and any hubs in the center.
// A large cluster forms a grid if it has a grid topology or is too large for a ring. In a very large cluster, nodes are
// grouped into bundles, one of which can be expanded. Each side of a partition gets its own area.

import { sides } from './sides.js';

/** @typedef {import('./recording.js').Recording} Recording */
/** @typedef {import('./recording.js').Fault} Fault */

/**
 * A shape in the diagram: a node, a bundle of nodes, a service, or the clients of one node.
 * @typedef {object} Spot
 * @property {string} id
 * @property {'node' | 'bundle' | 'service' | 'clients'} kind
 * @property {string[]} members  the endpoints that this spot represents
 * @property {number} x
 * @property {number} y
 * @property {number} r
 * @property {number[]} [out]  for a node, the unit vector toward the free space for its clients
 * @property {number} [side]  for clients, whether their label is above (-1) or below (1)
 */

/**
 * @typedef {object} Layout
 * @property {Map<string, Spot>} spots
 * @property {{ x1: number, y1: number, x2: number, y2: number }[]} walls  the lines between the sides of a partition
 * @property {number} width
 * @property {number} height
 * @property {boolean} isRing
 * @property {boolean} isRoomy  whether there is room for labels besides the nodes' names
 * @property {boolean} isTall  whether the diagram is narrow, so the sides of a partition are stacked vertically
 */

/** @type {Layout} */
export const EMPTY = { spots: new Map(), walls: [], width: 0, height: 0, isRing: true, isRoomy: true, isTall: false };

/** The height that a row of nodes needs for their clients, and for one line of the clients' labels, in pixels. */
const CLIENT_ROOM = 34;
const LABEL_ROOM = 22;
/** The smallest radius at which a node in a row still shows its name, in pixels. */
const ROW_RADIUS_MIN = 14;

/** The largest number of nodes that leaves room for labels. */
const ROOMY_MAX = 12;
/** The maximum radius of a node in a ring, in pixels. */
const RADIUS = 46;
/** The maximum radius if the nodes report a role or a log, which is drawn inside them. */
const SPOKEN_RADIUS = 60;
/** The minimum radius of a node in a ring, in pixels. If nodes would be smaller, they form a grid instead. */
const RING_RADIUS_MIN = 15;
/** The minimum height of a ring with hubs in its center, in pixels. The hubs need room for their clients. */
const CENTRE_HEIGHT_MIN = 560;
/** In a cluster larger than this, nodes would be too small to read or click, so they are grouped into bundles. */
const SINGLE_MAX = 64;

/**
 * @typedef {object} Unit  a node or a bundle, drawn as one circle
 * @property {string} id
 * @property {string[]} members
 */

/**
 * Lays out a cluster in an area of `width` by `height` pixels.
 * @param {Recording} recording
 * @param {Fault[]} faults  the active faults
 * @param {number} width
 * @param {number} height
 * @param {string} open  the ID of the expanded bundle
 * @returns {Layout}
 */
export function arrange(recording, faults, width, height, open) {
  const nodes = recording.named('node');
  const services = recording.named('service');
  const groups = sides(nodes, faults).map((group) => units(group, nodes.length, open));
  const isTall = width < 620;
  const isRoomy = nodes.length <= ROOMY_MAX;
  const isRing = isRoomy || (nodes.length <= SINGLE_MAX && !isGrid(recording, nodes)
    && ringRadius(nodes.length, width, height, RADIUS) >= RING_RADIUS_MIN);
  const hasLinks = [...recording.links.values()].some(({ a, b }) => !services.includes(a) && !services.includes(b));
  // Services go in the center of the ring if the nodes talk only to them, and in a margin otherwise.
  const margin = services.length && (hasLinks || !isRing || groups.length > 1) ? (isTall ? 58 : 130) : 0;
  const [w, h] = isTall ? [width, height - margin] : [width - margin, height];
  /** @type {Layout} */
  const layout = { spots: new Map(), walls: [], width, height, isRing, isRoomy, isTall };
  const weights = groups.map((group) => Math.sqrt(group.length) + 0.9);
  const all = weights.reduce((sum, weight) => sum + weight, 0);
  let from = 0;
  groups.forEach((group, i) => {
    const to = from + weights[i] / all;
    const area = isTall ? { x: 0, y: h * from, w, h: h * (to - from) } : { x: w * from, y: 0, w: w * (to - from), h };
    if (i && isTall) layout.walls.push({ x1: 12, y1: area.y, x2: w - 12, y2: area.y });
    else if (i) layout.walls.push({ x1: area.x, y1: 34, x2: area.x, y2: h - 14 });
    if (isRing) ring(layout, group, area, hubs(recording, nodes), recording.states.hasForms ? SPOKEN_RADIUS : RADIUS);
    else lattice(layout, group, area);
    from = to;
  });
  services.forEach((name, i) => {
    const place = (i + 1) / (services.length + 1);
    const [x, y] = !margin ? [w * place, h / 2] : isTall ? [w * place, height - margin / 2] : [width - margin / 2, h * place];
    layout.spots.set(name, { id: name, kind: 'service', members: [name], x, y, r: 30 });
  });
  placeClients(layout, recording);
  return layout;
}

/**
 * @param {string[]} nodes
 * @param {number} total
 * @param {string} open
 * @returns {Unit[]}
 */
function units(nodes, total, open) {
  const single = (/** @type {string} */ name) => ({ id: name, members: [name] });
  if (total <= SINGLE_MAX) return nodes.map(single);
  const size = Math.ceil(Math.sqrt(total) * 0.8);
  const found = [];
  for (let i = 0; i < nodes.length; i += size) {
    const members = nodes.slice(i, i + size);
    const id = members.length > 1 ? `${members[0]} … ${members[members.length - 1]}` : members[0];
    if (id === open) found.push(...members.map(single));
    else found.push({ id, members });
  }
  return found;
}

/** @typedef {{ x: number, y: number, w: number, h: number }} Area */

/**
 * Returns whether most links join neighbors in a grid that is filled row by row, like Maelstrom's `grid` topology.
 * @param {Recording} recording
 * @param {string[]} nodes
 */
function isGrid(recording, nodes) {
  const columns = Math.ceil(Math.sqrt(nodes.length));
  const place = new Map(nodes.map((name, i) => [name, i]));
  let [links, near] = [0, 0];
  for (const { a, b } of recording.links.values()) {
    const [i, j] = [place.get(a), place.get(b)];
    if (i === undefined || j === undefined) continue;
    links++;
    const apart = Math.abs(i - j);
    if (apart === columns || (apart === 1 && Math.min(i, j) % columns !== columns - 1)) near++;
  }
  return near >= 0.6 * links;
}

/**
 * Returns the hubs: the nodes that are linked to most others. Returns none if over a fifth of the nodes qualify.
 * @param {Recording} recording
 * @param {string[]} nodes
 */
function hubs(recording, nodes) {
  // A leader also has many links, but it is not a hub, because leadership moves.
  if (nodes.length < 5 || recording.states.hasForms) return [];
  const degrees = new Map(nodes.map((name) => [name, 0]));
  for (const { a, b } of recording.links.values()) {
    for (const name of [a, b]) if (degrees.has(name)) degrees.set(name, (degrees.get(name) ?? 0) + 1);
  }
  const found = nodes.filter((name) => (degrees.get(name) ?? 0) >= 0.6 * (nodes.length - 1));
  return found.length <= nodes.length / 5 ? found : [];
}

/**
 * Returns the largest radius, up to `most`, at which `count` nodes fit on a ring in an area of `w` by `h` pixels.
 * @param {number} count
 * @param {number} w
 * @param {number} h
 * @param {number} most
 */
function ringRadius(count, w, h, most) {
  const [rx, ry] = [w / 2 - 70, h / 2 - 70];
  const length = 2 * Math.PI * Math.sqrt((rx * rx + ry * ry) / 2);
  return Math.min(most * Math.max(0.62, Math.min(1, w / 560, h / 520)), length / count / 2.7);
}

/**
 * @param {Layout} layout
 * @param {Unit[]} group
 * @param {Area} area
 * @param {string[]} centre  the hubs
 * @param {number} most  the maximum radius of a node
 */
function ring(layout, group, { x, y, w, h }, centre, most) {
  const inside = group.length > centre.length + 1 && h > CENTRE_HEIGHT_MIN ? group.filter(({ id }) => centre.includes(id)) : [];
  const outside = group.filter((unit) => !inside.includes(unit));
  const r = ringRadius(outside.length, w, h, most);
  // Leave a margin outside the ring for the clients and, in a small cluster, their labels.
  const word = layout.isRoomy ? { x: layout.isTall ? 30 : 62, y: 47 } : { x: 16, y: 14 };
  const ry = Math.max(0, h / 2 - r - 24 - word.y);
  const rx = Math.min(Math.max(0, w / 2 - r - word.x), layout.isRoomy ? ry * 2 + 60 : Infinity);
  const [cx, cy] = [x + w / 2, y + h / 2];
  if (ry < r * 1.3) {
    // The area is too flat for a ring, so put the nodes in a row. Their clients are on the side of the nearer edge.
    const step = w / outside.length;
    const room = layout.isRoomy ? CLIENT_ROOM : 0;
    const radius = Math.min(r, step / 2.7, Math.max(ROW_RADIUS_MIN, (h - room) / 2 - 6));
    const side = y > 0 && cy > layout.height / 3 ? 1 : -1;
    const shift = (room + (room && h >= 2 * radius + room + LABEL_ROOM + 8 ? LABEL_ROOM : 0)) / 2;
    outside.forEach((unit, i) => place(layout, unit, x + (i + 0.5) * step, cy - side * shift, radius, [0, side]));
    return;
  }
  const turns = evenTurns(outside.length, rx, ry);
  outside.forEach((unit, i) => {
    const far = group.length > 1 ? 1 : 0;
    const [dx, dy] = [Math.cos(turns[i]), Math.sin(turns[i])];
    place(layout, unit, cx + dx * rx * far, cy + dy * ry * far, r, [dx, dy]);
  });
  inside.forEach((unit, i) => place(layout, unit, cx + (i - (inside.length - 1) / 2) * r * 4, cy, r * 1.2));
}

/**
 * Returns the angles that divide an ellipse into `count` arcs of equal length, starting at the top.
 * @param {number} count
 * @param {number} rx
 * @param {number} ry
 */
function evenTurns(count, rx, ry) {
  const steps = 720;
  const lengths = [0];
  const turn = (/** @type {number} */ step) => (step / steps - 0.25) * 2 * Math.PI;
  for (let i = 0; i < steps; i++) {
    const [a, b] = [turn(i), turn(i + 1)];
    lengths.push(lengths[i] + Math.hypot((Math.cos(b) - Math.cos(a)) * rx, (Math.sin(b) - Math.sin(a)) * ry));
  }
  return Array.from({ length: count }, (_, i) => turn(lengths.findIndex((length) => length >= (i / count) * lengths[steps])));
}

/**
 * @param {Layout} layout
 * @param {Unit[]} group
 * @param {Area} area
 */
function lattice(layout, group, { x, y, w, h }) {
  const isWhole = group.length <= SINGLE_MAX && !layout.walls.length;
  const columns = isWhole ? Math.ceil(Math.sqrt(group.length)) : Math.max(1, Math.round(Math.sqrt((group.length * w) / h / 1.15)));
  const rows = Math.ceil(group.length / columns);
  const [dx, dy] = [(w - 24) / columns, (h - 56) / rows];
  const r = Math.max(7, Math.min(30, dx * 0.3, dy * 0.3));
  group.forEach((unit, i) => {
    const [column, row] = [i % columns, Math.floor(i / columns)];
    place(layout, unit, x + 12 + (column + 0.5) * dx, y + 36 + (row + 0.5) * dy, unit.members.length > 1 ? r * 1.25 : r);
  });
}

/**
 * @param {Layout} layout
 * @param {Unit} unit
 * @param {number} x
 * @param {number} y
 * @param {number} r
 * @param {number[]} [out]
 */
function place(layout, { id, members }, x, y, r, out = [-Math.SQRT1_2, -Math.SQRT1_2]) {
  layout.spots.set(id, { id, kind: members.length > 1 ? 'bundle' : 'node', members, x, y, r, out });
}

/**
 * Places each node's clients next to it: outside the ring, or at the node's upper left in a grid.
 * @param {Layout} layout
 * @param {Recording} recording
 */
function placeClients(layout, recording) {
  /** @type {Map<string, string[]>} */
  const clients = new Map();
  for (const name of recording.named('client')) {
    const home = recording.endpoints.get(name)?.home;
    if (home) clients.set(home, [...(clients.get(home) ?? []), name]);
  }
  const nodes = [...layout.spots.values()].filter(({ kind }) => kind === 'node' || kind === 'bundle');
  for (const spot of nodes) {
    const members = spot.members.flatMap((node) => clients.get(node) ?? []);
    if (!members.length) continue;
    const above = (spot.out?.[1] ?? -1) < 0.05;
    const far = spot.r + (layout.isRoomy ? 26 : 9);
    const [dx, dy] = layout.isRoomy || !spot.out ? [0, above ? -1 : 1] : spot.out;
    const [x, y] = [spot.x + dx * far, spot.y + dy * far];
    const id = `clients of ${spot.id}`;
    layout.spots.set(id, { id, kind: 'clients', members, x, y, r: layout.isRoomy ? 8 : 4, side: above ? -1 : 1 });
  }
}

/** @typedef {{ left: number, top: number, right: number, bottom: number }} Box */

/** The space that a diagram has for labels. Each label takes a place that nothing else has. */
export class Room {
  /**
   * @param {Layout} layout
   * @param {Iterable<Spot>} spots  at their current positions
   */
  constructor({ width, height, walls }, spots) {
    this.width = width;
    this.height = height;
    /** @type {Box[]} */
    this.taken = walls.map(({ x1, y1, x2, y2 }) => ({ left: x1 - 2, top: y1 - 2, right: x2 + 2, bottom: y2 + 2 }));
    for (const { kind, x, y, r } of spots) {
      const [dx, dy] = kind === 'service' ? [50, 25] : [r, r];
      this.taken.push({ left: x - dx, top: y - dy, right: x + dx, bottom: y + dy });
    }
  }

  /**
   * Takes the first free place for a label, and returns its center. A place beyond a side of the diagram moves inside.
   * @param {number[][]} centers  the places, as x and y
   * @param {number} width  of the label
   * @param {number} height
   */
  take(centers, width, height) {
    for (const [wanted, y] of centers) {
      const x = Math.min(Math.max(wanted, width / 2 + 3), this.width - width / 2 - 3);
      const box = { left: x - width / 2, top: y - height / 2, right: x + width / 2, bottom: y + height / 2 };
      const isInside = box.left >= 0 && box.top >= 0 && box.bottom <= this.height;
      const covers = (/** @type {Box} */ other) =>
        box.left - 2 < other.right && other.left < box.right + 2 && box.top < other.bottom && other.top < box.bottom;
      if (!isInside || this.taken.some(covers)) continue;
      this.taken.push(box);
      return { x, y };
    }
    return undefined;
  }
}
