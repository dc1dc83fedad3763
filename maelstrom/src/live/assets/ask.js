// The form that sends requests to nodes. Its fields come from the workload's protocol, and each reply is listed beside
// its request.

import { by, element } from '../../report/assets/cluster/dom.js';

/**
 * A request type of the workload's protocol.
 * @typedef {object} Spec
 * @property {Record<string, unknown>} request  an example body
 * @property {{ name: string, about: string, new?: boolean }[]} fields
 * @property {'client' | 'bench'} from
 */

/**
 * @typedef {object} Cluster
 * @property {string[]} nodes
 * @property {Spec[]} requests
 * @property {() => string[]} running  returns the nodes that are neither killed nor paused
 * @property {(node: string, body: unknown) => Promise<unknown>} send  returns the reply's body, or an error
 */

/** The first ID for requests from this form. The workload's own IDs stay below it, so the two don't collide. */
const FIRST_NEW = 1_000_000;
/** The maximum number of replies in the list. */
const ANSWERS_MAX = 6;
/** The number of recently sent values whose messages the diagram highlights. */
const SENT_MAX = 3;

export class Ask {
  /** @param {Cluster} cluster */
  constructor(cluster) {
    this.cluster = cluster;
    this.next = FIRST_NEW;
    this.turn = 0;
    /** The unique values that the user sent most recently, as JSON, newest first. @type {string[]} */
    this.sent = [];
    /** The user's input, by request type and field name. @type {Map<string, string>} */
    this.typed = new Map();
    const specs = cluster.requests.filter(({ from }) => from === 'client');
    const raw = { request: { type: '…' }, fields: [], from: /** @type {const} */ ('client') };
    /** @type {Spec[]} */
    this.specs = [...specs, raw];
    this.type = element('select', { name: 'type' }, ...specs.map(({ request }, i) => element('option', { value: `${i}` }, `${request.type}`)),
      element('option', { value: `${specs.length}` }, 'any body'));
    this.node = element('select', { name: 'node' }, element('option', { value: '' }, 'the next that runs'),
      ...cluster.nodes.map((name) => element('option', {}, name)));
    this.fields = element('div', { style: /** @type {any} */ ('display: contents') });
    by('ask').append(labelled('request', this.type), this.fields, labelled('to', this.node), element('button', {}, 'Send'));
    this.type.onchange = () => this.fill();
    by('ask').onsubmit = (event) => {
      event.preventDefault();
      this.send();
    };
    this.fill();
  }

  get spec() {
    return this.specs[Number(this.type.value)];
  }

  /** Builds the inputs for the chosen request type. Each starts with the user's earlier input or a valid example. */
  fill() {
    const { request, fields } = this.spec;
    const shown = request.type === '…' ? [{ name: 'body', about: '', new: false }] : fields;
    this.fields.replaceChildren(...shown.map(({ name, about, new: isNew }) => {
      const example = request.type === '…' ? '{"type":"read"}' : isNew ? this.fresh(request[name]) : request[name];
      const text = typeof example === 'string' ? example : JSON.stringify(example);
      const field = element('input', { name, value: isNew ? text : this.typed.get(`${request.type} ${name}`) ?? text, spellcheck: false });
      field.oninput = () => this.typed.set(`${request.type} ${name}`, field.value);
      return labelled(name, field, about);
    }));
  }

  /**
   * Returns an unused ID of the same type as `example`: a string or a number.
   * @param {unknown} example
   */
  fresh(example) {
    return typeof example === 'string' ? `${example.replace(/\d+$/, '')}${this.next}` : this.next;
  }

  /** @param {string} node */
  to(node) {
    if (this.cluster.nodes.includes(node)) this.node.value = node;
  }

  /** Builds the request body from the inputs. Throws if an input that must hold JSON does not. */
  body() {
    const { request, fields } = this.spec;
    const text = (/** @type {string} */ name) => /** @type {HTMLInputElement} */ (this.fields.querySelector(`[name="${name}"]`)).value;
    if (request.type === '…') return JSON.parse(text('body'));
    const values = fields.map(({ name }) => [name, typeof request[name] === 'string' ? text(name) : JSON.parse(text(name))]);
    return { type: request.type, ...Object.fromEntries(values) };
  }

  async send() {
    let body;
    try {
      body = this.body();
    } catch {
      this.note('', 'A value is not JSON: numbers are written as 7, texts as "a", lists as [1, 2].');
      return;
    }
    const running = this.cluster.running();
    const node = this.node.value || running[this.turn++ % running.length] || this.cluster.nodes[0];
    const answer = this.note(`${node} ← ${JSON.stringify(body)}`, '…');
    this.next++;
    const fresh = this.spec.fields.filter((field) => field.new).map(({ name }) => JSON.stringify(body[name]));
    this.sent = [...fresh, ...this.sent].slice(0, SENT_MAX);
    this.renew();
    answer.textContent = JSON.stringify(await this.cluster.send(node, body));
  }

  /** Puts an unused ID into each input whose value must be unique. */
  renew() {
    for (const { name } of this.spec.fields.filter((field) => field.new)) {
      const field = /** @type {HTMLInputElement | null} */ (this.fields.querySelector(`[name="${name}"]`));
      const value = this.fresh(this.spec.request[name]);
      if (field) field.value = typeof value === 'string' ? value : JSON.stringify(value);
    }
  }

  /**
   * Adds a request and its reply to the top of the list. Returns the reply's element, to be filled in later.
   * @param {string} request
   * @param {string} text
   */
  note(request, text) {
    const host = by('replies');
    const answer = element('b', {}, text);
    host.prepend(element('li', {}, request ? element('span', {}, request) : null, answer));
    while (host.childElementCount > ANSWERS_MAX) host.lastElementChild?.remove();
    return answer;
  }

  /**
   * Skips any IDs that this form may have used before the page was reloaded. Each ID belonged to an operation, so
   * skipping one ID per operation is enough.
   * @param {number} operations
   */
  skip(operations) {
    if (this.next >= FIRST_NEW + operations) return;
    this.next = FIRST_NEW + operations;
    if (!this.fields.contains(document.activeElement)) this.renew();
  }
}

/**
 * @param {string} name
 * @param {HTMLElement} field
 * @param {string} [about]
 */
function labelled(name, field, about) {
  return element('label', {}, name, field, about ? element('small', {}, about) : null);
}
