// The selection panel: details of the selected node, link or message, and buttons that act on it.

import { by, element, write } from '../../report/assets/cluster/dom.js';
import { isCut } from '../../report/assets/cluster/sides.js';
import { stopOf } from '../../report/assets/cluster/spots.js';
import { order } from './orders.js';

/** @typedef {import('./feed.js').Feed} Feed */
/** @typedef {import('../../report/assets/cluster/recording.js').Message} Message */

/**
 * @typedef {object} Chosen  the selection; at most one property is set
 * @property {string} [node]
 * @property {[string, string]} [link]
 * @property {Message} [message]
 */

const LOG_LINES = 40;

/**
 * The buttons for a node in each state, as pairs of a label and a command.
 * @type {Record<string, [string, string][]>}
 */
const DOES = {
  running: [['Kill', 'kill'], ['Pause', 'pause']],
  paused: [['Resume', 'resume'], ['Kill', 'kill']],
  killed: [['Restart', 'restart']],
  crashed: [['Restart', 'restart']],
};

export class Selected {
  /**
   * @param {Feed} feed
   * @param {import('./tools.js').Tools} tools
   * @param {string[]} nodes
   * @param {boolean} hasNemesis
   */
  constructor(feed, tools, nodes, hasNemesis) {
    this.tools = tools;
    this.hasNemesis = hasNemesis;
    this.feed = feed;
    this.nodes = nodes;
    /** @type {Chosen} */
    this.chosen = {};
    /** A key that identifies the panel's current content. @type {string | null} */
    this.shown = null;
    /** Whether the user has opened a node's log. It stays open when the panel is rebuilt. */
    this.isLogOpen = false;
    this.show();
  }

  /** @param {Chosen} chosen */
  choose(chosen) {
    this.chosen = chosen;
    this.show();
  }

  /** Shows the selection. The panel is rebuilt only if its content has changed. */
  show() {
    const { node, link, message } = this.chosen;
    const [key, make] = node ? this.node(node) : link ? this.link(link) : message ? this.message(message) : this.nothing();
    if (key === this.shown) return;
    this.shown = key;
    by('selected').replaceChildren(...make(), element('p', { className: 'problem', role: 'alert' }));
    if (this.feed.news?.['is-over']) for (const shown of by('selected').querySelectorAll('button')) shown.disabled = true;
  }

  /** @returns {[string, () => Node[]]} */
  nothing() {
    return ['', () => [
      element('h2', {}, 'Select a node, a link or a message'),
      element('p', { className: 'quiet' }, 'Kill or pause a node; hold, drop or deliver a message that is on its way. Draw a line across the cluster to cut the network.'),
    ]];
  }

  /**
   * @param {string} name
   * @returns {[string, () => Node[]]}
   */
  node(name) {
    const isNode = this.nodes.includes(name);
    const faults = this.feed.recording.faultsAt(this.feed.now());
    const state = stopOf(name, faults) || 'running';
    const report = state === 'crashed' ? this.feed.news?.nodes[name]?.crash?.report : '';
    const rest = this.nodes.filter((other) => other !== name);
    const isCutOff = rest.length > 0 && rest.every((other) => isCut(faults, name, other) && isCut(faults, other, name));
    const isHealable = isCutOff && rest.some((other) => this.tools.heals(name, other));
    return [`${name} ${state} ${isCutOff} ${isHealable} ${report}`, () => (isNode ? [
      element('h2', {}, state === 'crashed' ? `${name} has crashed` : `${name} is ${state}`),
      element('div', { className: 'row' }, ...DOES[state].map(([text, what]) => button(text, { do: what, node: name })),
        ...(isCutOff ? this.heal(isHealable) : rest.length ? [button('Cut off', { do: 'cut', groups: [[name], rest] })] : [])),
      ...(report ? [element('pre', { className: 'why' }, report)] : []),
      this.log(name),
    ] : [element('h2', {}, name), element('p', { className: 'quiet' }, 'A service of the harness: it always runs.')])];
  }

  /**
   * Returns the button that ends a cut, and a note on what else it does.
   * @param {boolean} isHealable  whether a command has made the cut
   */
  heal(isHealable) {
    if (!isHealable) return [element('small', { className: 'quiet' }, 'The nemesis made this cut, and will end it.')];
    const note = this.hasNemesis ? 'Heal ends the network faults from commands. The nemesis ends its own.' : 'Heal ends all network faults.';
    return [button('Heal', { do: 'heal' }), element('small', { className: 'quiet' }, note)];
  }

  /**
   * Returns a collapsible view of a node's stderr, which refreshes every second while it is open.
   * @param {string} name
   */
  log(name) {
    const text = element('pre', {}, '…');
    const details = element('details', { open: this.isLogOpen }, element('summary', {}, 'What it writes to standard error'), text);
    const read = async () => {
      if (!details.open || !details.isConnected) return;
      try {
        const response = await fetch(`nodes/${encodeURIComponent(name)}/log`);
        const lines = (await response.text()).trimEnd().split('\n');
        write(text, lines.slice(-LOG_LINES).join('\n') || 'Nothing so far.');
        text.scrollTop = text.scrollHeight;
      } catch {
        // The top of the page says that Eddy has ended or is lost. The last lines stay.
        if (text.textContent === '…') write(text, 'Eddy does not answer. The log is in the directory node-logs of the run.');
      }
      setTimeout(read, 1000);
    };
    details.ontoggle = () => {
      this.isLogOpen = details.open;
      read();
    };
    return details;
  }

  /**
   * @param {[string, string]} link
   * @returns {[string, () => Node[]]}
   */
  link([a, b]) {
    const faults = this.feed.recording.faultsAt(this.feed.now());
    const [there, back] = [isCut(faults, a, b), isCut(faults, b, a)];
    const state = there && back ? 'is cut' : there ? `loses what ${a} sends` : back ? `loses what ${b} sends` : 'works';
    const isBetweenNodes = [a, b].every((name) => this.nodes.includes(name));
    const isHealable = this.tools.heals(a, b);
    return [`${a} ${b} ${state} ${isHealable}`, () => [
      element('h2', {}, `${a} – ${b} ${state}`),
      there || back ? element('div', { className: 'row' }, ...this.heal(isHealable)) : isBetweenNodes ? element('div', { className: 'row' }, button('Cut', { do: 'cut', groups: [[a], [b]] }),
        button(`Only ${a} → ${b}`, { do: 'cut', groups: [[a], [b]], one_way: true }),
        button(`Only ${b} → ${a}`, { do: 'cut', groups: [[b], [a]], one_way: true }))
        : element('p', { className: 'quiet' }, 'Links to services cannot be cut.'),
    ]];
  }

  /**
   * @param {Message} message
   * @returns {[string, () => Node[]]}
   */
  message(message) {
    const { id, from, to, type, sent, ended, fate, body } = message;
    const took = `${((ended - sent) / 1000).toFixed(1)} ms`;
    const state = fate === 'received' ? `received after ${took}` : fate ? fate : 'on its way';
    const isServers = ![from, to].some((name) => this.feed.recording.endpoint(name).role === 'client');
    return [`${id} ${state}`, () => [
      element('h2', {}, type || 'A message'),
      element('p', {}, `${from} → ${to}, ${state}`),
      element('pre', {}, body),
      !fate && isServers ? element('div', { className: 'row' }, button('Deliver now', { do: 'deliver', message: id }),
        button('Hold', { do: 'hold', message: id }), button('Drop', { do: 'drop', message: id })) : document.createTextNode(''),
    ]];
  }
}

/**
 * @param {string} text
 * @param {{ do: string } & Record<string, unknown>} command
 */
function button(text, command) {
  const made = element('button', { type: 'button' }, text);
  made.onclick = () => order(command);
  return made;
}
