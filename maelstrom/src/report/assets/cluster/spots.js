// Draws the spots of the cluster diagram: nodes and bundles with their state, services, and clients with their
// operations.

import { Children, set, svg, write } from './dom.js';
import { EMPTY } from './layout.js';

/** @typedef {import('./recording.js').Fault} Fault */
/** @typedef {import('./layout.js').Layout} Layout */
/** @typedef {import('./layout.js').Room} Room */
/** @typedef {import('./layout.js').Spot} Spot */
/** @typedef {import('./cluster.js').View} View */
/** @typedef {import('./recording.js').Recording} Recording */
/** @typedef {import('./states.js').State} State */

/** The maximum number of log entries that are drawn inside a node, as squares. */
const SQUARES = 6;
/** Where a client's label does not fit, it is tried again with this many characters. */
const NOTE_LENGTH_MIN = 10;

export class Spots {
  /**
   * @param {SVGElement} layer
   * @param {Recording} recording
   */
  constructor(layer, recording) {
    this.recording = recording;
    this.drawn = new Children(layer);
    this.layout = EMPTY;
    /** The contexts that measure labels, by their class. @type {Map<string, CanvasRenderingContext2D>} */
    this.rulers = new Map();
  }

  /**
   * @param {Spot[]} places
   * @param {Layout} layout
   * @param {View} view
   * @param {Fault[]} faults
   * @param {Room} room
   */
  draw(places, layout, view, faults, room) {
    this.layout = layout;
    for (const spot of places) {
      if (spot.kind === 'service') this.drawService(spot, view);
      else if (spot.kind !== 'clients') this.drawNode(spot, view, faults);
    }
    this.drawClients(places.filter(({ kind }) => kind === 'clients'), view, room);
    this.drawn.sweep();
  }

  /**
   * @param {Spot} spot
   * @param {View} view
   * @param {Fault[]} faults
   */
  drawNode(spot, view, faults) {
    const { id, members, r } = spot;
    const drawn = this.drawn.get(id, () => svg('g', { 'data-node': id, tabindex: 0, role: 'button' },
      svg('circle', { class: 'halo' }), svg('circle', { class: 'disc' }), svg('circle', { class: 'gauge', pathLength: 100 }),
      svg('circle', { class: 'gauge lacks', pathLength: 100 }), svg('text', { class: 'name' }), svg('text', { class: 'word' }),
      svg('text', { class: 'word term' }), svg('g', { class: 'squares' })));
    const state = spot.kind === 'node' ? this.recording.states.at(id, view.now) : undefined;
    const stopped = spot.kind === 'node' ? stopOf(id, faults) : '';
    const known = members.map((node) => view.knowledge?.get(node)).filter((found) => found !== undefined);
    const mean = (/** @type {'has' | 'lacks'} */ part) => known.reduce((sum, found) => sum + found[part], 0) / (known.length || 1);
    const says = state?.role || state?.log;
    const text = spot.kind === 'bundle' ? `${members.length} nodes` : stopped || (says ? state?.role ?? '' : known[0]?.text ?? '');
    const term = says && !stopped && state?.term ? `term ${state.term}` : '';
    set(drawn, {
      class: `spot ${spot.kind} ${stopped || toneOf(state?.role ?? '')}${view.node && members.includes(view.node) ? ' selected' : ''}`,
      transform: `translate(${spot.x.toFixed(1)} ${spot.y.toFixed(1)})`,
      'aria-label': [id, text, term, state?.log ? `${state.last} entries, ${state.committed} committed` : ''].filter(Boolean).join(', '),
    });
    const [halo, disc, has, lacks, name, word, second, squares] = drawn.children;
    set(halo, { r: r + 7 });
    set(disc, { r });
    const width = Math.max(2.5, Math.min(6, r / 7));
    gauge(has, r, width, 0, mean('has'));
    gauge(lacks, r, width, 1 - mean('lacks'), mean('lacks'));
    const isLarge = this.layout.isRoomy;
    const size = spot.kind === 'bundle' ? Math.min(13, r / 2.7) : isLarge ? Math.min(20, r * 0.46) : Math.min(15, r * 0.62);
    const isSpoken = Boolean(says) && isLarge;
    set(name, { y: isSpoken ? -r * 0.36 : isLarge ? -1 : size * 0.36, 'font-size': size.toFixed(1) });
    write(name, r >= 11 ? id.replace(' … ', '–') : '');
    // Use a smaller font for a long label, so that it fits in the circle.
    const small = Math.min(14, r * (text.length > 10 ? 0.27 : 0.31));
    set(word, { y: isSpoken ? -r * 0.36 + small * 1.15 : Math.min(18, r * 0.42), 'font-size': small.toFixed(1) });
    write(word, isLarge ? shortened(text, 12) : '');
    set(second, { y: -r * 0.36 + small * 2.25, 'font-size': (small * 0.92).toFixed(1) });
    // Shorten a long term number, such as a timestamp, to its last digits, which are the ones that change.
    write(second, isSpoken ? term.replace(/^term .{2,}(.{4})$/, 'term …$1') : '');
    drawSquares(squares, isSpoken ? state : undefined, r, this.recording.states);
  }

  /**
   * @param {Spot} spot
   * @param {View} view
   */
  drawService(spot, view) {
    const drawn = this.drawn.get(spot.id, () => svg('g', { 'data-node': spot.id, tabindex: 0, role: 'button' },
      svg('rect', { class: 'disc', x: -50, y: -25, width: 100, height: 50, rx: 8 }), svg('text', { class: 'name', 'font-size': 16 }),
      svg('text', { class: 'word', 'font-size': 13, y: 16 })));
    const text = view.knowledge?.get(spot.id)?.text ?? '';
    set(drawn, {
      class: `spot service${view.node === spot.id ? ' selected' : ''}`,
      transform: `translate(${spot.x.toFixed(1)} ${spot.y.toFixed(1)})`,
      'aria-label': `${spot.id}${text ? `, ${text}` : ''}`,
    });
    set(drawn.children[1], { y: text ? -2 : 5 });
    write(drawn.children[1], spot.id);
    write(drawn.children[2], shortened(text, 14));
  }

  /**
   * Draws the clients, with as many of their labels as there is room for. The most important labels choose first.
   * @param {Spot[]} spots
   * @param {View} view
   * @param {Room} room
   */
  drawClients(spots, view, room) {
    const { isRoomy, isTall } = this.layout;
    const labels = spots.flatMap((spot) => {
      const drawn = this.drawn.get(spot.id, () => svg('g', {}, svg('circle', { class: 'client' }), svg('text'), svg('text')));
      const notes = spot.members.map((name) => view.notes?.get(name)).filter((note) => note !== undefined);
      notes.sort((a, b) => Number(b.tone === 'wrong') - Number(a.tone === 'wrong'));
      const shown = notes.filter((note) => isRoomy || note.tone === 'wrong').slice(0, 2);
      set(drawn, { class: `spot clients${shown.length ? ' busy' : ''}`, transform: `translate(${spot.x.toFixed(1)} ${spot.y.toFixed(1)})` });
      set(drawn.children[0], { r: spot.r });
      const idle = isRoomy && spot.members.length === 1 ? spot.members[0] : '';
      return [0, 1].map((line) => {
        const { text = line ? '' : idle, tone = '' } = shown[line] ?? {};
        return { spot, label: drawn.children[line + 1], text, tone, rank: tone === 'wrong' ? 0 : tone ? 1 + line : 3 };
      });
    });
    for (const { spot, label, text, tone } of labels.sort((a, b) => a.rank - b.rank)) {
      set(label, { class: `note ${tone}`.trim() });
      const { x, y, r, side = 1 } = spot;
      const lengths = text ? [isTall ? 16 : 26, NOTE_LENGTH_MIN] : [];
      const isPlaced = lengths.some((length) => this.placeText(label, shortened(text, length), spot, room, (width, height) => [
        [x, y + side * (r + 1 + height / 2)], [x, y + side * (r + 1.5 + 1.5 * height)], [x + r + 4 + width / 2, y], [x - r - 4 - width / 2, y],
      ]));
      if (!isPlaced) write(label, '');
    }
  }

  /**
   * Writes a text at the first of some places that is free. Returns whether one was.
   * @param {Element} label  an SVG text
   * @param {string} text
   * @param {{ x: number, y: number }} origin  of the label's coordinates
   * @param {Room} room
   * @param {(width: number, height: number) => number[][]} centers  returns the places for a text of that size
   */
  placeText(label, text, origin, room, centers) {
    const kind = label.getAttribute('class') ?? '';
    // Asking the label itself for its size would make the browser lay out the page in every frame.
    const context = this.rulers.get(kind) ?? rulerFor(label);
    this.rulers.set(kind, context);
    const { width, fontBoundingBoxAscent: ascent, fontBoundingBoxDescent: descent } = context.measureText(text.replace(/\d/g, '0'));
    const place = room.take(centers(width, ascent + descent), width, ascent + descent);
    if (!place) return false;
    set(label, { x: (place.x - origin.x).toFixed(1), y: (place.y - origin.y + (ascent - descent) / 2).toFixed(1) });
    write(label, text);
    return true;
  }
}

/**
 * Returns a context that measures texts in the font of a label.
 * @param {Element} label
 */
function rulerFor(label) {
  const { fontWeight, fontSize, fontFamily } = getComputedStyle(label);
  const context = /** @type {CanvasRenderingContext2D} */ (document.createElement('canvas').getContext('2d'));
  context.font = `${fontWeight} ${fontSize} ${fontFamily}`;
  return context;
}

/**
 * Returns `crashed`, `killed` or `paused` if the node has stopped, and '' otherwise.
 * @param {string} node
 * @param {Fault[]} faults
 */
export function stopOf(node, faults) {
  const hits = faults.filter((fault) => fault.nodes.includes(node)).map((fault) => fault.name);
  return hits.includes('crash') ? 'crashed' : hits.includes('kill') ? 'killed' : hits.includes('pause') ? 'paused' : '';
}

/**
 * Returns the CSS class for a role: `leads` for a leader, `stands` for a candidate, and `follows` for any other role.
 * @param {string} role
 */
export function toneOf(role) {
  if (/^(leader|leads|primary|coordinat\w*|master)$/i.test(role)) return 'leads';
  if (/^(pre-?)?(candidate|elect\w*)$/i.test(role)) return 'stands';
  return role ? 'follows' : '';
}

/**
 * Draws the last entries of a log as squares, which are solid once the node knows that they are committed.
 * @param {Element} host
 * @param {State | undefined} state
 * @param {number} r
 * @param {import('./states.js').States} states
 */
function drawSquares(host, state, r, states) {
  const entries = state?.log?.slice(-SQUARES) ?? [];
  while (host.childElementCount > entries.length) host.lastElementChild?.remove();
  while (host.childElementCount < entries.length) host.append(svg('rect', { rx: 1.5 }));
  const side = r * 0.18;
  entries.forEach(({ index, term, isSafe }, i) => set(host.children[i], {
    style: `--term: ${states.colourOf(term)}`,
    class: isSafe ? 'safe' : 'open', 'data-entry': index, width: side, height: side, y: r * 0.42, x: (i - entries.length / 2) * side * 1.3 + side * 0.15,
  }));
}

/**
 * @param {Element} circle
 * @param {number} r
 * @param {number} width
 * @param {number} from
 * @param {number} share
 */
function gauge(circle, r, width, from, share) {
  set(circle, {
    r, 'stroke-width': share > 0 ? width : 0, 'stroke-dasharray': `${(share * 100).toFixed(1)} 100`,
    transform: `rotate(${(from * 360 - 90).toFixed(1)})`,
  });
}

/**
 * @param {string} text
 * @param {number} length
 */
function shortened(text, length) {
  return text.length > length ? `${text.slice(0, length - 1)}…` : text;
}
