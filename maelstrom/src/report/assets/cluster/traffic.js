// Draws the messages in flight. A request is a filled dot and a reply a hollow one, in the color and shape of its kind.
// A lost message stops halfway, at a cross. Even the fastest message stays on screen long enough to be seen.

import { Children, set, svg, write } from './dom.js';
import { lookOf } from './names.js';
import { pointOn, route } from './routes.js';

/** @typedef {import('./recording.js').Message} Message */
/** @typedef {import('./recording.js').Recording} Recording */
/** @typedef {import('./layout.js').Spot} Spot */
/** @typedef {import('./cluster.js').View} View */

/**
 * A message in the diagram.
 * @typedef {object} Dot
 * @property {Message} message
 * @property {Spot} from
 * @property {Spot} to
 * @property {number} share  the fraction of its path that it has traveled
 * @property {number} count  the number of identical messages that it represents
 */

/** The minimum time that a message stays on screen, in milliseconds of real time. */
const VISIBLE_MS = 420;
/** The maximum number of dots. With more messages, only every 2nd, 4th, 8th and so on is drawn. */
const DOTS_MAX = 72;
/** The maximum length of a dot's label, in characters. */
const WORD_MAX = 14;

/**
 * Returns the width of a dot with a label, in pixels.
 * @param {string} word
 */
function widthOf(word) {
  return word.length * 7.9 + 14;
}

/** @param {Message} message */
export function isLost(message) {
  return message.fate !== '' && message.fate !== 'received';
}

export class Traffic {
  /**
   * @param {SVGElement} layer
   * @param {Recording} recording
   */
  constructor(layer, recording) {
    this.recording = recording;
    this.dots = new Children(layer);
    /** The number of messages that each dot represents. */
    this.stride = 1;
  }

  /**
   * Draws the messages that are in flight at `view.now`.
   * @param {View} view
   * @param {Map<string, Spot>} spots
   * @param {(name: string) => Spot | undefined} spotOf
   * @param {boolean} isRoomy  whether dots have room for a label
   */
  draw(view, spots, spotOf, isRoomy) {
    const least = VISIBLE_MS * 1000 * view.pace;
    // A lost message stays on screen twice as long, so that its cross can be seen.
    const near = this.recording.underWay(view.now, 2 * least).filter((message) => {
      const until = isLost(message) ? message.sent + 2 * least : Math.max(message.ended, message.sent + least);
      return view.now <= until && (view.shows?.(message) ?? true);
    });
    this.stride = 1;
    while (near.length / this.stride > DOTS_MAX) this.stride *= 2;
    const shown = near.filter((message) => message.id % this.stride === 0 || message === view.message);
    if (view.message && !shown.includes(view.message)) shown.push(view.message);
    /** @type {Dot[]} */
    const dots = [];
    for (const message of shown) {
      const [from, to] = [spotOf(message.from), spotOf(message.to)];
      if (from && to && from !== to) dots.push({ message, from, to, share: this.progress(message, view, least), count: 1 });
    }
    // If labels overlap, only the first is drawn. The selected message comes first, and heartbeats come last.
    const rank = (/** @type {Dot} */ { message }) => (message === view.message ? 0 : this.recording.nameOf(message).word.startsWith('heartbeat') ? 2 : 1);
    /** @type {{ x: number, y: number, width: number }[]} */
    const labels = [];
    for (const dot of view.isQueue ? queued(dots, view.message ?? null) : dots.sort((a, b) => rank(a) - rank(b))) {
      const isClients = dot.from.kind === 'clients' || dot.to.kind === 'clients';
      const way = route(dot.from, dot.to, spots.values());
      const word = isRoomy && this.stride === 1 ? this.word(dot, view) : '';
      // Keep a label clear of the nodes at both ends, and of labels that travel in the opposite direction.
      const [dx, dy] = [way.to[0] - way.from[0], way.to[1] - way.from[1]];
      const length = Math.hypot(dx, dy) || 1;
      const edge = word && !isClients ? Math.min(0.45, (Math.abs(dx) * widthOf(word) + Math.abs(dy) * 22) / 2 / length / length) : 0;
      const aside = isClients ? 3 : word ? Math.min(16, (12.5 * length) / (Math.abs(dx) || 1)) : Math.min(9, dot.from.r / 4);
      const [x, y] = pointOn(way, edge + dot.share * (1 - 2 * edge), aside);
      const width = widthOf(word);
      const isCovered = !view.isQueue && labels.some((other) => Math.abs(other.x - x) < (other.width + width) / 2 && Math.abs(other.y - y) < 22);
      if (word && !isCovered) labels.push({ x, y, width });
      const drawn = this.dot(dot, view, x, y, isCovered ? '' : word, isRoomy && this.stride === 1);
      if (isCovered) drawn.parentNode?.prepend(drawn);
    }
    this.dots.sweep();
  }

  /**
   * Returns the fraction of its path that a message has traveled.
   * @param {Message} message
   * @param {View} view
   * @param {number} least
   */
  progress(message, view, least) {
    const far = isLost(message) ? 0.5 : message.ended === Infinity ? 0.9 : 1;
    if (view.isStill) return Math.min(0.5, far);
    const took = message.ended === Infinity || isLost(message) ? least : Math.max(message.ended - message.sent, least);
    return Math.min(far, Math.max(0, (view.now - message.sent) / took));
  }

  /**
   * Returns a dot's label.
   * @param {Dot} dot
   * @param {View} view
   */
  word({ message, count }, view) {
    const text = view.label?.(message) || this.recording.nameOf(message).word;
    return text.slice(0, WORD_MAX) + (count > 1 ? ` ×${count}` : '');
  }

  /**
   * @param {Dot} dot
   * @param {View} view
   * @param {number} x
   * @param {number} y
   * @param {string} word
   * @param {boolean} hasRoom
   */
  dot({ message, share }, view, x, y, word, hasRoom) {
    const drawn = this.dots.get(`${message.id}`, () => svg('g', { 'data-message': message.id },
      svg('circle', { r: 17, class: 'reach' }), svg('rect'), svg('text'), svg('path', { d: 'M-8-8L8 8M-8 8L8-8' })));
    const [, body, text, cross] = drawn.children;
    const lost = isLost(message);
    const { kind, isReply } = this.recording.nameOf(message);
    const { colour, shape } = lookOf(kind);
    const [width, height] = word ? [widthOf(word), 22] : hasRoom ? [14, 14] : [11, 11];
    set(drawn, {
      class: `dot${lost ? ' lost' : ''}${isReply ? ' hollow' : ''}${message === view.message ? ' selected' : ''}`
        + (view.isAside?.(message) ? ' aside' : ''),
      transform: `translate(${x.toFixed(1)} ${y.toFixed(1)})`,
      style: `--colour: ${lost ? 'var(--wrong)' : colour}`,
    });
    set(body, { x: -width / 2, y: -height / 2, width, height, rx: shape ? 3 : height / 2, transform: shape === 2 && !word ? 'rotate(45)' : '' });
    set(text, { y: 5 });
    write(text, word);
    set(cross, { class: lost && share >= 0.5 ? 'cross' : 'none', transform: `translate(${width / 2 + 9})` });
    return drawn;
  }
}

/**
 * Lines up the dots on each link as a queue, with the oldest nearest to the receiver. Messages with the same body,
 * apart from their IDs, share one dot.
 * @param {Dot[]} dots
 * @param {Message | null} selected
 */
function queued(dots, selected) {
  /** @type {Map<string, Map<string, Dot>>} */
  const queues = new Map();
  for (const dot of dots) {
    const link = `${dot.from.id} ${dot.to.id}`;
    const said = dot.message.body.replace(/"(msg_id|in_reply_to)":\s*\d+,?/g, '');
    const queue = queues.get(link) ?? new Map();
    queues.set(link, queue);
    const same = queue.get(said);
    if (same) same.count++;
    else queue.set(said, { ...dot });
    if (same && dot.message === selected) same.message = selected;
  }
  return [...queues.values()].flatMap((queue) => [...queue.values()].map((dot, i) => ({ ...dot, share: isLost(dot.message) ? 0.5 : 0.86 - (0.72 * i) / queue.size })));
}
