// The cluster diagram: nodes, clients, services, links, and the messages in flight at one moment.
//
// The diagram draws a `Recording`, which may be complete or still growing. It has no clock of its own, so the caller
// calls `show` for every frame.
//
//     const recording = new Recording();
//     recording.add({ endpoints: [{ name: 'n0', role: 'node' }], messages, operations, faults });
//     const picture = new Cluster(host, recording, { onNode: (name) => … });
//     picture.show({ now: 1.5e6, pace: 0.01 });

import { Children, set, svg, write } from './dom.js';
import { arrange, EMPTY, Room } from './layout.js';
import { Pointer } from './pointer.js';
import { pathOf, route } from './routes.js';
import { isCut, sides } from './sides.js';
import { Spots } from './spots.js';
import { Traffic } from './traffic.js';

/** @typedef {import('./recording.js').Recording} Recording */
/** @typedef {import('./recording.js').Message} Message */
/** @typedef {import('./recording.js').Fault} Fault */
/** @typedef {import('./layout.js').Spot} Spot */

/**
 * What a node knows, drawn as a progress ring around its circle and a label inside.
 * @typedef {object} Knowledge
 * @property {number} has  the fraction of the values that the node has, from 0 to 1
 * @property {number} lacks  the fraction of the values that are overdue at this node
 * @property {string} text
 */

/**
 * The text beside a client: its current operation or its last result.
 * @typedef {object} Note
 * @property {string} text
 * @property {'open' | 'ok' | 'fail' | 'info' | 'wrong'} tone  `wrong` marks an operation that is part of an anomaly
 */

/**
 * The moment to draw, and how to draw it.
 * @typedef {object} View
 * @property {number} now  in microseconds, as in the recording
 * @property {number} pace  the playback speed: 1 is real time, and 0.001 is a thousand times slower
 * @property {boolean} [isQueue]  whether to draw the messages on each link as a queue
 * @property {boolean} [isStill]  whether to draw each message at the middle of its link, for reduced motion
 * @property {string} [node]  the selected node
 * @property {Message | null} [message]  the selected message
 * @property {Map<string, Knowledge>} [knowledge]  by node
 * @property {Map<string, Note>} [notes]  by client
 * @property {(message: Message) => boolean} [shows]  whether a message is drawn
 * @property {(message: Message) => boolean} [isAside]  whether a message is dimmed
 * @property {(message: Message) => string} [label]  a message's label; if empty, the message's name is used
 */

/**
 * Callbacks for user input. Without `onCut`, the user cannot draw a partition.
 * @typedef {object} Reactions
 * @property {(name: string) => void} [onNode]  a node or a service was selected
 * @property {(a: string, b: string) => void} [onLink]
 * @property {(message: Message) => void} [onMessage]
 * @property {() => void} [onNothing]  the background was clicked
 * @property {(side: string[], rest: string[]) => void} [onCut]  the user drew a line between these two groups of nodes
 * @property {() => void} [onResize]  the host was resized, so the diagram must be redrawn
 */

/** The time constant for animating nodes and clients to new positions, in milliseconds. */
const GLIDE_MS = 160;
/** With more links than this, links are drawn thinner, so that messages stand out. */
const DENSE = 60;

export class Cluster {
  /**
   * @param {HTMLElement} host  the element that the diagram fills
   * @param {Recording} recording
   * @param {Reactions} [reactions]
   */
  constructor(host, recording, reactions = {}) {
    this.host = host;
    this.recording = recording;
    this.reactions = reactions;
    const layer = (/** @type {string} */ name) => svg('g', { class: name });
    const [links, walls, spots, dots] = ['links', 'walls', 'spots', 'dots'].map(layer);
    this.knife = svg('line', { class: 'none' });
    this.root = svg('svg', { class: 'cluster', role: 'group', 'aria-label': 'The cluster' }, links, walls, spots, dots, this.knife);
    this.links = new Children(links);
    this.walls = new Children(walls);
    this.spots = new Spots(spots, recording);
    this.traffic = new Traffic(dots, recording);
    /** The ID of the expanded bundle, or '' if there is none. */
    this.open = '';
    this.layout = EMPTY;
    /** The spots at their current positions, which trail the layout during an animation. @type {Map<string, Spot>} */
    this.places = new Map();
    /** @type {Map<string, string>} */
    this.spotIds = new Map();
    this.drawnAt = 0;
    this.wasMoving = false;
    this.key = '';
    host.append(this.root);
    // Cache the size, because reading it in every frame would force the browser to lay out the page.
    this.width = host.clientWidth;
    this.height = host.clientHeight;
    new ResizeObserver(() => {
      [this.width, this.height] = [host.clientWidth, host.clientHeight];
      reactions.onResize?.();
    }).observe(host);
    new Pointer(this);
  }

  /** The number of messages that each dot represents. */
  get stride() {
    return this.traffic.stride;
  }

  /**
   * Draws one frame. Returns whether spots are still moving, in which case the caller must draw another.
   * @param {View} view
   */
  show(view) {
    const faults = this.recording.faultsAt(view.now);
    const isNew = this.arrange(faults);
    const isMoving = this.glide(view.isStill ?? false);
    if (isNew || isMoving || this.wasMoving) this.drawLinks(faults);
    this.wasMoving = isMoving;
    const room = new Room(this.layout, this.places.values());
    this.drawWalls(room);
    this.spots.draw([...this.places.values()], this.layout, view, faults, room);
    // In a narrow diagram, message labels would cover the roles and logs inside the nodes.
    const hasRoom = this.layout.isRoomy && !(this.layout.isTall && this.recording.states.hasForms);
    this.traffic.draw(view, this.places, (name) => this.places.get(this.spotIds.get(name) ?? ''), hasRoom);
    return isMoving;
  }

  /**
   * Recomputes the layout if its inputs have changed, and returns whether they have.
   * @param {Fault[]} faults
   */
  arrange(faults) {
    const { width, height } = this;
    const cuts = faults.filter((fault) => fault.blocked).map((fault) => `${fault.from} ${fault.place}`);
    const key = [this.recording.version, this.recording.states.hasForms, width, height, this.open, ...cuts].join('|');
    if (key === this.key) return false;
    this.key = key;
    this.layout = arrange(this.recording, faults, width, height, this.open);
    this.spotIds.clear();
    for (const spot of this.layout.spots.values()) for (const member of spot.members) this.spotIds.set(member, spot.id);
    return true;
  }

  /** @param {boolean} isStill */
  glide(isStill) {
    const now = performance.now();
    const share = isStill ? 1 : Math.min(1, (now - this.drawnAt) / GLIDE_MS);
    this.drawnAt = now;
    let isMoving = false;
    /** @type {Map<string, Spot>} */
    const places = new Map();
    for (const [id, target] of this.layout.spots) {
      const old = this.places.get(id) ?? target;
      const [dx, dy] = [target.x - old.x, target.y - old.y];
      const isNear = Math.abs(dx) + Math.abs(dy) < 0.5;
      isMoving ||= !isNear;
      places.set(id, isNear ? target : { ...target, x: old.x + dx * share, y: old.y + dy * share });
    }
    this.places = places;
    return isMoving;
  }

  /** @param {Room} room */
  drawWalls(room) {
    const { walls, isTall } = this.layout;
    walls.forEach((wall, i) => {
      set(this.walls.get(`${i}`, () => svg('line', { class: 'wall' })), { ...wall });
      const label = this.walls.get(`text ${i}`, () => svg('text', { class: 'wall-name' }));
      const isPlaced = this.spots.placeText(label, 'partition', { x: 0, y: 0 }, room, (width, height) => {
        const above = wall.y1 - 3 - height / 2;
        if (!isTall) return [[wall.x1, above]];
        const xs = Array.from({ length: 21 }, (_, step) => wall.x1 + width / 2 + (step / 20) * (wall.x2 - wall.x1 - width));
        return xs.flatMap((x) => [[x, above], [x, wall.y1 + 3 + height / 2]]);
      });
      if (!isPlaced) write(label, '');
    });
    this.walls.sweep();
  }

  /** @param {Fault[]} faults */
  drawLinks(faults) {
    const { recording, places, spotIds } = this;
    const groups = this.layout.walls.length ? sides(recording.named('node'), faults) : [];
    set(this.links.parent, { class: recording.links.size > DENSE ? 'links dense' : 'links' });
    for (const { a, b } of recording.links.values()) {
      const [from, to] = [places.get(spotIds.get(a) ?? ''), places.get(spotIds.get(b) ?? '')];
      if (!from || !to || from === to) continue;
      const cut = isCut(faults, a, b) || isCut(faults, b, a);
      // A wall stands for the cuts between its two sides.
      if (cut && groups.some((group) => group.includes(a) !== group.includes(b))) continue;
      const link = this.links.get(`${from.id} ${to.id}`, () => svg('g', { 'data-a': from.id, 'data-b': to.id },
        svg('path', { class: 'reach' }), svg('path', { class: 'line' })));
      const d = pathOf(route(from, to, places.values()));
      set(link, { class: cut ? 'link cut' : 'link' });
      for (const path of link.children) set(path, { d });
    }
    for (const spot of places.values()) {
      if (spot.kind !== 'clients' || !this.layout.isRoomy) continue;
      const home = places.get(spot.id.slice('clients of '.length));
      if (home) set(this.links.get(spot.id, () => svg('path', { class: 'lead' })), { d: pathOf(route(home, spot, [])) });
    }
    this.links.sweep();
  }

  /**
   * Selects a node or a service, or expands a bundle.
   * @param {string} id
   */
  choose(id) {
    if (this.places.get(id)?.kind === 'bundle') this.open = id;
    else this.reactions.onNode?.(id);
  }
}
