// The cluster as a picture: nodes, clients, services, links, and the messages under way at one moment.
//
// The picture draws a `Recording`, which may still grow, and knows nothing about where it comes from. It has no clock:
// whoever owns one calls `show` for every moment to be seen.
//
//     const recording = new Recording();
//     recording.add({ endpoints: [{ name: 'n0', role: 'node' }], messages, operations, faults });
//     const picture = new Cluster(host, recording, { onNode: (name) => … });
//     picture.show({ now: 1.5e6, pace: 0.01 });

import { Children, set, svg } from './dom.js';
import { arrange, EMPTY } from './layout.js';
import { Pointer } from './pointer.js';
import { pathOf, route } from './routes.js';
import { isCut } from './sides.js';
import { Spots } from './spots.js';
import { Traffic } from './traffic.js';

/** @typedef {import('./recording.js').Recording} Recording */
/** @typedef {import('./recording.js').Message} Message */
/** @typedef {import('./recording.js').Fault} Fault */
/** @typedef {import('./layout.js').Spot} Spot */

/**
 * What a node knows, as a ring around its disc and a word within.
 * @typedef {object} Knowledge
 * @property {number} has  the share that it has, from 0 to 1
 * @property {number} lacks  the share that it should have by now and has not
 * @property {string} text
 */

/**
 * What a client does or has seen.
 * @typedef {object} Note
 * @property {string} text
 * @property {'open' | 'ok' | 'fail' | 'info' | 'wrong'} tone  `wrong`: one side of a contradiction
 */

/**
 * A moment, and what to show of it. All but the time may be left out.
 * @typedef {object} View
 * @property {number} now  in microseconds, as in the recording
 * @property {number} pace  time of the run for each unit of real time: 1 is real time, 0.001 a thousandth of it
 * @property {boolean} [isQueue]  whether messages that wait stand one behind the other
 * @property {boolean} [isStill]  shows each message half-way, for people who want no motion
 * @property {string} [node]  the selected node
 * @property {Message | null} [message]  the selected message
 * @property {Map<string, Knowledge>} [knowledge]  by node
 * @property {Map<string, Note>} [notes]  by client
 * @property {(message: Message) => boolean} [shows]  whether a message is drawn
 * @property {(message: Message) => boolean} [isAside]  whether a message is drawn pale
 * @property {(message: Message) => string} [label]  what a message carries; without it the message has its name
 */

/**
 * What happens when something is selected. Without `onCut` no line can be drawn.
 * @typedef {object} Reactions
 * @property {(name: string) => void} [onNode]  a node or a service
 * @property {(a: string, b: string) => void} [onLink]
 * @property {(message: Message) => void} [onMessage]
 * @property {() => void} [onNothing]  the free area
 * @property {(side: string[], rest: string[]) => void} [onCut]  a line was drawn between these nodes
 * @property {() => void} [onResize]  the picture must be drawn again, since its host has another size
 */

/** The time in which places glide to where they belong, in milliseconds. */
const GLIDE_MS = 160;
/** Above this number of links they are drawn fine, so that messages stand out. */
const DENSE = 60;

export class Cluster {
  /**
   * @param {HTMLElement} host  filled by the picture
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
    /** The bundle whose nodes are shown. */
    this.open = '';
    this.layout = EMPTY;
    /** Where everything stands now, on its way to where it belongs. @type {Map<string, Spot>} */
    this.places = new Map();
    /** @type {Map<string, string>} */
    this.spotIds = new Map();
    this.drawnAt = 0;
    this.wasMoving = false;
    this.key = '';
    host.append(this.root);
    // Asking for the size in every frame would make the browser lay out the page each time.
    this.width = host.clientWidth;
    this.height = host.clientHeight;
    new ResizeObserver(() => {
      [this.width, this.height] = [host.clientWidth, host.clientHeight];
      reactions.onResize?.();
    }).observe(host);
    new Pointer(this);
  }

  /** The number of messages for which each dot stands. */
  get stride() {
    return this.traffic.stride;
  }

  /**
   * Draws a moment. Returns whether places are still gliding, so that the picture must be drawn again soon.
   * @param {View} view
   */
  show(view) {
    const faults = this.recording.faultsAt(view.now);
    const isNew = this.arrange(faults);
    const isMoving = this.glide(view.isStill ?? false);
    if (isNew || isMoving || this.wasMoving) this.drawLinks(faults);
    this.wasMoving = isMoving;
    this.spots.draw(this.places.values(), this.layout, view, faults);
    // In a narrow picture, the labels of messages would cover the roles and logs in the nodes.
    const hasRoom = this.layout.isRoomy && !(this.layout.isTall && this.recording.states.hasForms);
    this.traffic.draw(view, this.places, (name) => this.places.get(this.spotIds.get(name) ?? ''), hasRoom);
    return isMoving;
  }

  /**
   * Finds places for everything, if something has changed. Returns whether it has.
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
    this.drawWalls();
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

  drawWalls() {
    const { walls, isTall } = this.layout;
    walls.forEach((wall, i) => {
      set(this.walls.get(`${i}`, () => svg('line', { class: 'wall' })), { ...wall });
      const text = this.walls.get(`text ${i}`, () => svg('text', { class: 'wall-name' }, 'partition'));
      set(text, isTall ? { x: 46, y: wall.y1 - 6 } : { x: wall.x1, y: 24 });
    });
    this.walls.sweep();
  }

  /** @param {Fault[]} faults */
  drawLinks(faults) {
    const { recording, places, spotIds } = this;
    const isApart = this.layout.walls.length > 0;
    set(this.links.parent, { class: recording.links.size > DENSE ? 'links dense' : 'links' });
    for (const { a, b } of recording.links.values()) {
      const [from, to] = [places.get(spotIds.get(a) ?? ''), places.get(spotIds.get(b) ?? '')];
      if (!from || !to || from === to) continue;
      const cut = isCut(faults, a, b) || isCut(faults, b, a);
      if (cut && isApart) continue;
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
   * Selects a place, or opens a bundle.
   * @param {string} id
   */
  choose(id) {
    if (this.places.get(id)?.kind === 'bundle') this.open = id;
    else this.reactions.onNode?.(id);
  }
}
