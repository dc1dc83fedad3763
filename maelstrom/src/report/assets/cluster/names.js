// Gives each message a short label, such as "vote?", "yes" or "append 317", and a color and a shape.
//
// Many programs use a single `type` for all messages between nodes, so the label comes from the structure of the body.
// It is based on the enum variant that the body holds, such as `request_vote` in
// `{"type":"raft","rpc":{"request_vote":{…}}}`. A node can also set the label itself, in the field `word`.

/** @typedef {import('./recording.js').Message} Message */

/**
 * @typedef {object} Name
 * @property {string} kind  the category, shared by a request and its reply; it determines the color and shape
 * @property {string} word  a short label; empty if the body reveals no more than the type
 * @property {boolean} isReply
 */

/** @typedef {Record<string, any>} Body */

/** Matches the suffixes that mark a type as a reply. */
const REPLY = /[_-]?(ok|reply|res|resp|response|result|ack|granted)$/i;
/** Matches a plausible variant name. Digits are excluded, to rule out the workload's keys and values. */
const VARIANT = /^[a-z]+([_-][a-z]+)*$/i;
/** The fields that may hold a variant's name as a string. */
const VARIANT_FIELDS = ['rpc', 'message', 'kind', 'op', 'action'];
/** The message types that are not part of the workload itself: setup, errors and messages without a type. */
export const SETUP = ['init', 'topology', 'capacity', 'error', ''];
/** The kinds that are drawn in a neutral color, so that they don't distract from the others. */
const QUIET = [...SETUP, 'heartbeat'];

/**
 * The kind and label of each Raft RPC, by the name that the paper and most implementations use.
 * @type {Record<string, { kind: string, word: (content: Body) => string }>}
 */
const RAFT = {
  requestvote: { kind: 'vote', word: () => 'vote?' },
  vote: { kind: 'vote', word: () => 'vote?' },
  prevote: { kind: 'pre-vote', word: () => 'pre-vote?' },
  appendentries: { kind: 'append', word: ({ entries, prev_log_index: before }) =>
    Array.isArray(entries) ? `append ${entries[entries.length - 1]?.index ?? (Number.isInteger(before) ? before + entries.length : `${entries.length} entries`)}` : '' },
  installsnapshot: { kind: 'snapshot', word: () => 'snapshot' },
};

/**
 * Returns the name of a message.
 * @param {Message} message
 * @param {boolean} isBetweenNodes  if false, only the message's type is used
 * @returns {Name}
 */
export function nameOf({ type, body }, isBetweenNodes) {
  if (!isBetweenNodes || !body) return { kind: stem(type).replaceAll('_', ' '), word: '', isReply: stem(type) !== type || type === 'error' };
  /** @type {Body} */
  let content;
  try {
    content = JSON.parse(body);
  } catch {
    // A very long body is truncated and does not parse, but its variant's name is near the start.
    const [, name] = /^[^[]*?:\s*\{\s*"([a-z_-]+)":\s*\{/i.exec(body) ?? [];
    content = name ? { variant: { [name]: {} } } : {};
  }
  if (typeof content.word === 'string') return { kind: content.word.replace(/[\s\d].*$/, ''), word: content.word, isReply: 'in_reply_to' in content };
  const variant = variantOf(content);
  const name = variant?.name ?? type;
  const inner = variant?.content ?? content;
  const isReply = REPLY.test(name) || 'in_reply_to' in content;
  const bare = name.replace(REPLY, '');
  const known = RAFT[bare.replace(/[_-]/g, '').toLowerCase()];
  const isHeartbeat = known?.kind === 'append' && !isReply && Array.isArray(inner.entries) && !inner.entries.length;
  const kind = isHeartbeat ? 'heartbeat' : known?.kind ?? (bare || name).replace(/[_-]/g, ' ');
  const word = isHeartbeat ? kind : isReply ? answerOf(name, inner) : known?.word(inner) ?? '';
  return { kind, word: word || (variant ? kind : ''), isReply };
}

/**
 * Returns the enum variant in a body. That is the first nested object with a single key, or else a string in one of
 * `VARIANT_FIELDS` or in the field that is named after the body's type.
 * @param {Body} body
 * @returns {{ name: string, content: Body } | undefined}
 */
function variantOf(body) {
  for (const value of Object.values(body)) {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) continue;
    const [[name, content] = ['', null], ...others] = Object.entries(value);
    if (!others.length && VARIANT.test(name) && typeof content === 'object') return { name, content: content ?? {} };
  }
  const field = [body.type, ...VARIANT_FIELDS].find((name) => name && typeof body[name] === 'string' && VARIANT.test(body[name]));
  return field && { name: body[field], content: body };
}

/**
 * Returns a reply's label: "yes", "no", or the index up to which the log is replicated. Returns '' for other replies.
 * @param {string} name
 * @param {Body} content
 */
function answerOf(name, content) {
  const { outcome } = content;
  if (typeof outcome === 'object' && outcome !== null) return 'matched' in outcome ? `copied ${outcome.matched}` : 'no';
  const isGranted = ['granted', 'vote_granted', 'voteGranted', 'success'].map((field) => content[field]).find((value) => typeof value === 'boolean');
  return isGranted === undefined ? (/granted$/i.test(name) ? 'yes' : '') : isGranted ? 'yes' : 'no';
}

/**
 * Returns the request type for a reply type, such as `read` for `read_ok`. Other types are returned unchanged.
 * @param {string} type
 */
export function stem(type) {
  return type.endsWith('_ok') ? type.slice(0, -3) : type;
}

/**
 * Returns the first integer or short string in a common payload field, such as `value`, or '' if there is none.
 * @param {string} body
 */
export function valueOf(body) {
  const found = /"(?:message|element|delta|value|echo|msg|id|offset)":\s*(-?\d+|"[^"]{1,10}")[,}]/.exec(body);
  return found ? found[1].replaceAll('"', '') : '';
}

/** The number of colors and of shapes that messages can have. */
const COLOURS = 5;
const SHAPES = 3;
/** Common kinds. Any 15 consecutive entries look different, so the kinds of one protocol are listed close together. */
const KNOWN = ['append', 'vote', 'propose', 'pre-vote', 'read index', 'read', 'write', 'snapshot', 'cas', 'gossip', 'send', 'poll', 'txn', 'broadcast', 'add',
  'leader', 'entries', 'copied', 'commit offsets', 'list committed offsets', 'renew', 'forward', 'requests', 'job', 'run', 'ask', 'probe', 'report', 'answer'];

/**
 * Returns the color and shape for a kind of message. Shape 0 is a circle, 1 a square and 2 a diamond. Both depend only
 * on the kind's name, so they are the same in every run.
 * @param {string} kind
 */
export function lookOf(kind) {
  if (QUIET.includes(kind)) return { colour: 'var(--type-setup)', shape: 0 };
  let place = KNOWN.indexOf(kind);
  if (place < 0) for (const character of kind) place = Math.imul(place ^ character.charCodeAt(0), 16777619) >>> 0;
  return { colour: `var(--type-${place % COLOURS})`, shape: Math.floor(place / COLOURS) % SHAPES };
}
