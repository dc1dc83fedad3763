// The page of a live cluster. It draws the run's event stream, and sends the user's commands to Eddy.

import { by, element } from '../../report/assets/cluster/dom.js';
import { Cluster } from '../../report/assets/cluster/cluster.js';
import { Board } from '../../report/assets/cluster/board.js';
import { parseExact } from '../../report/assets/cluster/json.js';
import { lookOf, SETUP, valueOf } from '../../report/assets/cluster/names.js';
import { stopOf } from '../../report/assets/cluster/spots.js';
import { Ask } from './ask.js';
import { Carried } from './carried.js';
import { Rate } from './rate.js';
import { Clock } from './clock.js';
import { Feed } from './feed.js';
import { Findings } from './findings.js';
import { Happenings } from './happenings.js';
import { OfflinePage } from './offline.js';
import { Selected } from './selected.js';
import { order, post } from './orders.js';
import { Tools } from './tools.js';

/** @typedef {import('../../report/assets/cluster/recording.js').Message} Message */
/** @typedef {import('./ask.js').Exchange} Exchange */

/**
 * The configuration that Eddy embeds in the page.
 * @typedef {object} Setting
 * @property {string[]} nodes
 * @property {import('./ask.js').Spec[]} requests
 * @property {boolean} load  whether traffic is set as a fraction of the cluster's capacity, instead of in ops/s
 * @property {boolean} nemesis  whether a nemesis injects faults
 * @property {boolean} resumed  whether the run resumes a stored one
 * @property {import('./feed.js').News} [ending]  the last event, if the run is over and the browser has stored the page
 */

/** The time between updates of the nodes' labels and the state table, in milliseconds. */
const TEXTS_MS = 150;

/** @type {Setting} */
const setting = JSON.parse(by('data').textContent ?? '');
const offlinePage = setting.ending ? undefined : new OfflinePage();
const calm = matchMedia('(prefers-reduced-motion: reduce)');
const feed = new Feed(setting.nodes);
const { recording } = feed;
const clock = new Clock();
const carried = new Carried();
const ask = new Ask({
  ...setting,
  running: () => setting.nodes.filter((node) => !stopOf(node, recording.faultsAt(feed.now()))),
  exchanges: () => (feed.news?.exchanges ?? []).map((exchange) => ({ ...exchange, body: parseBody(exchange.text) })),
  send,
  refusesUsedValues: true,
});
const rate = new Rate(setting.load);
const tools = new Tools(feed, setting);
const selected = new Selected(feed, tools, setting.nodes, setting.nemesis);
const happenings = new Happenings(feed);
const findings = new Findings();

/** @type {import('./ask.js').Cluster['send']} */
async function send(node, body) {
  const { ok, isTimeout, answer } = await post(`form/${encodeURIComponent(node)}`, body);
  return ok || isTimeout ? undefined : answer.error;
}

/**
 * @param {string} text  the body of a request
 * @returns {Exchange['body']}
 */
function parseBody(text) {
  return text.endsWith('…') ? {} : parseExact(text);
}

/** The requests and replies that the form lists, as JSON. */
let listed = '[]';

/** @param {import('./feed.js').News} news */
function showExchanges({ exchanges }) {
  const text = JSON.stringify(exchanges);
  if (text === listed) return;
  listed = text;
  ask.show(ask.problem);
  carried.follow(ask.sentValues());
}

/** @param {string} name */
function chooseNode(name) {
  selected.choose({ node: name });
  ask.suggest(name);
}
const board = new Board(by('states'), recording, chooseNode);
const picture = new Cluster(by('picture'), recording, {
  onNode: chooseNode,
  onMessage: (message) => selected.choose({ message }),
  onLink: (a, b) => selected.choose({ link: [a, b] }),
  onNothing: () => selected.choose({}),
  onCut: (side, rest) => order({ do: 'cut', groups: [side, rest] }),
});

feed.listeners.push((news) => {
  clock.show(news);
  ask.skip(news.figures.operations ?? 0);
  rate.show(news.traffic);
  showExchanges(news);
  tools.show(news);
  selected.show();
  happenings.show(news);
  findings.show(news, feed.commands.some(({ command }) => command.do === 'stop'));
  legend();
  if (news['is-over']) offlinePage?.store({ ...setting, ending: news });
});
feed.onLost = () => findings.showLost();

function legend() {
  const kinds = [...recording.kinds].filter((kind) => !SETUP.includes(kind)).sort();
  const text = kinds.join(' ') + picture.stride;
  const host = by('legend');
  if (host.dataset.text === text) return;
  host.dataset.text = text;
  host.replaceChildren(...kinds.map((kind) => {
    const { colour, shape } = lookOf(kind);
    const sign = element('i', { className: `sign shape-${shape}` });
    sign.style.setProperty('--colour', colour);
    return element('span', {}, sign, kind);
  }), picture.stride > 1 ? `1 dot = ${picture.stride} messages` : 'hollow = reply');
}

/** The time of the last label update, and what the nodes knew at that time. */
let textsAt = 0;
let knowledge = feed.knowledge;

/**
 * Draws the cluster, once per animation frame.
 * @param {number} at  the frame's timestamp, in milliseconds
 */
function draw(at) {
  const now = feed.shownTime();
  if (at > textsAt + TEXTS_MS) {
    textsAt = at;
    knowledge = new Map([...feed.knowledge, ...recording.states.knowledge(now)]);
    board.show(now);
  }
  const isStopped = feed.pace === 0;
  const { node, message } = selected.chosen;
  picture.show({
    now,
    pace: isStopped ? 0.001 : feed.pace,
    isStill: isStopped || calm.matches,
    isQueue: isStopped,
    node,
    message: message ?? null,
    knowledge,
    notes: feed.notesAt(now),
    // While the run is paused, show only the messages that are still in flight.
    shows: (/** @type {Message} */ shown) => !isStopped || shown.ended === Infinity,
    // While the run is paused, dim the messages that carry none of the user's values.
    isAside: (shown) => isStopped && carried.values.length > 0 && !carried.by(shown),
    label: (shown) => carried.by(shown) || (recording.nameOf(shown).word ? '' : valueOf(shown.body)),
  });
  requestAnimationFrame(draw);
}
requestAnimationFrame(draw);

by('stop').onclick = () => order({ do: 'stop' });

if (setting.ending) feed.take(setting.ending);
else feed.connect();

addEventListener('keydown', (event) => {
  const target = /** @type {Element} */ (event.target);
  if (target.matches('input:not([type=radio]), select, textarea') || event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.key === 'Escape') selected.choose({});
  else if (event.key === '.') by('step').click();
});
