// Turns the run's event stream into a growing `Recording`.

import { firstIndex } from '../../report/assets/cluster/order.js';
import { linkKey, Recording } from '../../report/assets/cluster/recording.js';
import { sides } from '../../report/assets/cluster/sides.js';
import { Events } from './events.js';

/** @typedef {import('../../report/assets/cluster/recording.js').Operation & { node?: string }} Operation */
/** @typedef {import('../../report/assets/cluster/cluster.js').Knowledge} Knowledge */
/** @typedef {import('../../report/assets/cluster/cluster.js').Note} Note */

/**
 * An invocation or a completion.
 * @typedef {object} Entry
 * @property {number} index
 * @property {number} of  the index of the invocation
 * @property {number} invoked  the time of the invocation
 * @property {string} node
 * @property {number} at
 * @property {'invoke' | 'ok' | 'fail' | 'info'} kind
 * @property {string} process
 * @property {string} f
 * @property {string} value
 */

/**
 * A node's latest exit that no fault has caused.
 * @typedef {{ report: string, restarted: number | null }} Crash
 */

/**
 * What a page needs if it has missed events. `messages` are those in flight. `links` lists the servers to which each
 * server has sent messages.
 * @typedef {Pick<News, 'operations' | 'commands' | 'messages'> & { links: Record<string, string[]> }} Past
 */

/**
 * One event of the stream: the cluster's current state, and everything that happened since the previous event.
 * @typedef {object} News
 * @property {number} time  in seconds
 * @property {number} pace
 * @property {number} traffic
 * @property {Record<string, { state: string, crash: Crash | null, knows: Knowledge | null, said: { at: number, state: unknown } | null }>} nodes
 * @property {Record<string, number | null>} figures
 * @property {{ name: string, from: number, to: number | null, nodes: string[], place: string, blocked?: Record<string, string[]> }[]} faults
 * @property {{ do: string, groups?: string[][], one_way?: boolean }[]} healable  the commands whose network faults are active
 * @property {{ title: string, columns: string[], rows: { cells: string[], is_wrong: boolean }[] } | null} table
 * @property {{ verdict: string, anomalies?: string[], explanation: string | null, until?: number, metrics?: string | null, directory?: string, player?: string } | null} verdict
 * @property {string[]} notes
 * @property {boolean} is-over
 * @property {[number, number, string, string, number | null, string][]} messages
 * @property {[number, number, string][]} ended
 * @property {Entry[]} operations
 * @property {{ number: number, at: number, command: { do: string } }[]} commands
 * @property {{ node: string, text: string, reply?: string }[]} exchanges  the users' latest requests
 * @property {Past} [past]  only in the last event
 */

const SERVICES = ['lin-kv', 'seq-kv', 'lww-kv', 'lin-tso'];
/**
 * How far the diagram lags behind the run, in microseconds of real time. The lag lets most messages arrive or be lost
 * before they are drawn.
 */
const BEHIND = 150_000;
/** How long the page keeps messages, operations and node states, in microseconds. */
const KEPT = 120e6;
/** The number of commands that the page keeps. */
const COMMANDS_MAX = 2000;
/** How long a client can be idle before it is removed from the diagram, in microseconds. */
const IDLE = 10e6;
/** How long an operation's result stays beside its client, in microseconds. */
const NOTED = 1.2e6;
/** The longest result that is shown beside a client, in characters. */
const NOTE_MAX = 16;

export class Feed {
  /** @param {string[]} nodes */
  constructor(nodes) {
    this.recording = new Recording();
    this.recording.add({ endpoints: nodes.map((name) => ({ name, role: 'node' })) });
    /** @type {Map<string, Knowledge>} */
    this.knowledge = new Map();
    /** Each node's last state report and its time, for detecting duplicates. @type {Map<string, string>} */
    this.said = new Map();
    /** The commands that users have issued. @type {News['commands']} */
    this.commands = [];
    /** The latest event. @type {News | undefined} */
    this.news = undefined;
    /** Whether the page has missed events, and has not yet asked for the past. */
    this.lacksPast = false;
    /** The messages that have ended since the page asked for the past. @type {News['ended'] | undefined} */
    this.endedMeanwhile = undefined;
    this.pace = 1;
    this.time = 0;
    this.heardAt = performance.now();
    /** @type {((news: News) => void)[]} */
    this.listeners = [];
    /** The operations in progress, by the index of their invocation. @type {Map<number, Operation>} */
    this.open = new Map();
    /** The time of each client's last message, sent or received. @type {Map<string, number>} */
    this.clients = new Map();
    /** Called when Eddy is lost before the end of the run. The listeners are called again if it comes back. */
    this.onLost = () => {};
  }

  /** Follows the run until it is over. */
  connect() {
    const events = new Events((part, hasGap) => {
      /** @type {News} */
      const news = JSON.parse(part);
      if (news['is-over']) events.close();
      if (hasGap) this.startOver();
      this.take(news);
      if (this.lacksPast && !news.past) this.fetchPast();
    }, () => this.lose());
  }

  /** Discards the messages and operations, because the missed events may have ended any of them. */
  startOver() {
    Object.assign(this.recording, { messages: [], latest: [], operations: [] });
    this.open.clear();
    this.lacksPast = true;
    this.endedMeanwhile = undefined;
  }

  async fetchPast() {
    this.lacksPast = false;
    /** @type {News['ended']} */
    const ended = [];
    this.endedMeanwhile = ended;
    /** @type {Past | undefined} */
    const past = await fetch('past').then((response) => response.json()).catch(() => undefined);
    // After another gap, this past is out of date.
    if (this.endedMeanwhile !== ended) return;
    this.endedMeanwhile = undefined;
    this.lacksPast = !past;
    if (!past) return;
    this.addPast(past);
    this.endMessages(ended);
  }

  /**
   * Adds earlier operations, commands, messages and links. They may overlap with those of the events.
   * @param {Past} past
   */
  addPast({ operations, commands, messages, links }) {
    this.addMessages(messages);
    for (const entry of operations) this.addEntry(entry);
    this.addCommands(commands);
    for (const [from, receivers] of Object.entries(links)) {
      for (const to of receivers) this.recording.count(this.endpoint(from).name, this.endpoint(to).name);
    }
  }

  /** Stops the clock at the last event, because nothing is known about the time after it. */
  lose() {
    this.pace = 0;
    this.onLost();
  }

  /** Returns the run's current time in microseconds, extrapolated from the last event. */
  now() {
    return this.time + (performance.now() - this.heardAt) * 1000 * this.pace;
  }

  /** Returns the time that the diagram shows, in microseconds. */
  shownTime() {
    return this.pace === 0 ? this.time : this.now() - BEHIND * this.pace;
  }

  /** @param {News} news */
  take(news) {
    // If this event was delayed, keep the extrapolated time, up to 50 ms ahead, so that the clock doesn't jump back.
    this.time = Math.max(news.time * 1e6, this.pace === news.pace ? Math.min(this.now(), news.time * 1e6 + 50_000) : 0);
    this.heardAt = performance.now();
    this.pace = news['is-over'] ? 0 : news.pace;
    this.addMessages(news.messages);
    this.endMessages(news.ended);
    for (const ending of news.ended) this.endedMeanwhile?.push(ending);
    for (const entry of news.operations) this.addEntry(entry);
    if (news.past) this.addPast(news.past);
    const crashes = Object.entries(news.nodes).flatMap(([node, { crash }]) =>
      (crash ? [{ name: 'crash', from: -Infinity, to: crash.restarted, nodes: [node], place: node }] : []));
    this.recording.faults = [...news.faults, ...crashes].map((fault) => ({ ...fault, to: fault.to ?? Infinity }));
    this.linkCutNodes();
    this.loseRequestsToDownNodes(news.nodes);
    this.knowledge = new Map(Object.entries(news.nodes).flatMap(([name, { knows }]) => (knows ? [[name, knows]] : [])));
    for (const [name, { said }] of Object.entries(news.nodes)) if (said) this.addState(name, said);
    this.addCommands(news.commands);
    this.forget();
    this.news = news;
    for (const listener of this.listeners) listener(news);
  }

  /** @param {News['commands']} commands */
  addCommands(commands) {
    if (!commands.length) return;
    const byNumber = new Map([...this.commands, ...commands].map((command) => [command.number, command]));
    this.commands = [...byNumber.values()].sort((a, b) => a.number - b.number).slice(-COMMANDS_MAX);
  }

  /**
   * The run reports such a request as lost only when its node restarts. Until then it would cover the node, and keep
   * `forget` from discarding any later message.
   * @param {News['nodes']} nodes
   */
  loseRequestsToDownNodes(nodes) {
    for (const { id, sent, from, to, fate } of this.recording.underWay(this.time)) {
      const isDown = ['killed', 'crashed'].includes(nodes[to]?.state);
      if (!fate && isDown && this.clients.has(from)) this.recording.endMessage(id, sent, 'receiver-down');
    }
  }

  /**
   * The diagram draws a cut on its link, or as a wall if it splits the cluster. This adds a link for each cut that has
   * neither, for as long as the cut lasts.
   */
  linkCutNodes() {
    const { recording } = this;
    const faults = recording.faultsAt(this.time);
    const groups = sides(recording.named('node'), faults);
    const cuts = new Map(faults.flatMap(({ blocked = {} }) => Object.entries(blocked)).flatMap(([a, senders]) => {
      const side = groups.find((group) => group.includes(a));
      return senders.filter((b) => side?.includes(b)).map((b) => [linkKey(a, b), { a, b, count: 0 }]);
    }));
    for (const [key, { count }] of recording.links) {
      if (cuts.delete(key) || count > 0) continue;
      recording.links.delete(key);
      recording.version++;
    }
    for (const [key, link] of cuts) {
      recording.links.set(key, link);
      recording.version++;
    }
  }

  /**
   * Returns an endpoint by name, and adds it if it is new.
   * @param {string} name
   */
  endpoint(name) {
    if (SERVICES.includes(name) && !this.recording.endpoints.has(name)) {
      this.recording.add({ endpoints: [{ name, role: 'service' }] });
    }
    return this.recording.endpoint(name);
  }

  /**
   * Records a node's state, unless it duplicates the node's previous report.
   * @param {string} node
   * @param {{ at: number, state: unknown }} said
   */
  addState(node, { at, state }) {
    const text = `${at} ${JSON.stringify(state)}`;
    if (this.said.get(node) === text) return;
    this.said.set(node, text);
    this.recording.states.add(at, node, state);
  }

  /**
   * Records messages. They may arrive twice, or after later ones.
   * @param {News['messages']} messages
   */
  addMessages(messages) {
    const { recording } = this;
    const added = messages.filter(([id]) => recording.placeOf(id) < 0).map((message) => this.toMessage(message));
    if (added[0]?.id < (recording.messages.at(-1)?.id ?? -1)) {
      const all = [...recording.messages, ...added].sort((a, b) => a.id - b.id);
      Object.assign(recording, { messages: [], latest: [] });
      recording.add({ messages: all });
    } else recording.add({ messages: added });
  }

  /** @param {News['ended']} ended */
  endMessages(ended) {
    for (const [id, at, fate] of ended) if (fate !== 'duplicated') this.recording.endMessage(id, at, fate);
  }

  /**
   * Converts a message of an event, and notes its endpoints.
   * @param {News['messages'][0]} message
   * @returns {import('../../report/assets/cluster/recording.js').Message}
   */
  toMessage([id, sent, from, to, operation, body]) {
    for (const name of [from, to]) {
      if (this.endpoint(name).role === 'client') this.clients.set(name, sent);
    }
    const type = /"type":\s*"([^"]*)"/.exec(body)?.[1] ?? '';
    const open = this.open.get(operation ?? -1);
    if (open) open.client ||= from;
    return { id, sent, ended: Infinity, from, to, type, fate: '', body, operation: operation ?? undefined };
  }

  /**
   * Records an entry. Entries may arrive twice, or out of order.
   * @param {Entry} entry
   */
  addEntry({ index, of, invoked, node, at, kind, process, f, value }) {
    const { operations } = this.recording;
    const place = firstIndex(operations.length, (i) => operations[i].index >= of);
    if (operations[place]?.index !== of) {
      /** @type {Operation} */
      const added = { index: of, invoked, completed: Infinity, outcome: 'open', process, node, client: '', f, value };
      operations.splice(place, 0, added);
      this.open.set(of, added);
    }
    const operation = this.open.get(of);
    if (kind === 'invoke' || !operation) return;
    this.open.delete(of);
    const client = operation.client || this.clientOf(of);
    Object.assign(operation, { completed: at, outcome: kind, value, completion: index, client });
  }

  /**
   * Returns the client that sent an operation's request, or '' if the request is not among the recent messages.
   * @param {number} operation
   */
  clientOf(operation) {
    const { messages } = this.recording;
    for (let i = messages.length - 1; i >= 0 && i > messages.length - 3000; i--) {
      if (messages[i].operation === operation) return messages[i].from;
    }
    return '';
  }

  /** Discards old data and idle clients, so that the page can stay open for hours. */
  forget() {
    const { recording } = this;
    recording.forget(this.time - KEPT);
    const first = recording.operations.findIndex(({ invoked }) => invoked >= this.time - KEPT);
    if (first > 1000) recording.operations.splice(0, first);
    for (const [name, heard] of this.clients) {
      if (heard > this.time - IDLE || [...this.open.values()].some(({ client }) => client === name)) continue;
      this.clients.delete(name);
      recording.endpoints.delete(name);
      recording.version++;
    }
  }

  /**
   * Returns the note beside each client: its operation in progress, or the result that it has just received.
   * @param {number} now
   * @returns {Map<string, Note>}
   */
  notesAt(now) {
    /** @type {Map<string, Note>} */
    const notes = new Map();
    const { operations } = this.recording;
    for (let i = operations.length - 1; i >= 0 && i > operations.length - 200; i--) {
      const { client, f, value, outcome, invoked, completed } = operations[i];
      if (!client || notes.has(client) || invoked > now || completed < now - NOTED) continue;
      const isOpen = completed > now;
      // A long result appears only in the log.
      const answer = value.length > NOTE_MAX ? '' : value;
      notes.set(client, { text: isOpen ? `${f} …` : `${f} ${answer}`, tone: isOpen || outcome === 'open' ? 'open' : outcome });
    }
    return notes;
  }
}
