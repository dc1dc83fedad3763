// The budgets of a run. Exceeding one ends the run with an error that names the likely mistake.
//
// A "moment" is one point of simulated time. All budgets count events, not seconds, so a run ends at the same point on
// every machine.

/** Loop iterations and function calls per moment: about a second of work. */
const STEPS_MAX = 50_000_000;
/** Calls of async functions per moment. Each can hold a promise, so endless recursion must end before memory does. */
const ASYNC_CALLS_MAX = 200_000;
/** Pending timers. A node that retries every message of challenge 3d through a partition needs about 25,000. */
const TIMERS_MAX = 200_000;
/** Timers that fire during a run. 25 nodes that each wake every millisecond of challenge 3d need 750,000. */
const TIMERS_FIRED_MAX = 2_000_000;
/** Messages per moment, and rounds of messages per moment. The simulator itself gives up after 10,000 rounds. */
const BURST_MAX = 50_000;
const ROUNDS_MAX = 10_000;
/** Messages and their bytes per run, all of which are recorded. Challenge 3d allows about 60,000 messages. */
const MESSAGES_MAX = 300_000;
const BYTES_MAX = 150_000_000;

/** The number of recent messages that are examined to explain a flood. */
const SAMPLE = 20_000;
/** The number of equal messages in that sample from which a forwarding loop is the likely cause. */
const LOOP_MIN = 1000;

/** @param {number} value */
const number = (value) => value.toLocaleString('en-US');

export class LimitError extends Error {
  /**
   * @param {string} message
   * @param {number} [line]  the line of the reader's code
   */
  constructor(message, line) {
    super(message);
    this.line = line;
  }
}

export class Guard {
  constructor() {
    /** The budget that was exceeded. From then on, every step of the reader's code throws it. @type {LimitError | undefined} */
    this.exceeded = undefined;
    /** The line at which an error was thrown or a reply was returned. @type {WeakMap<object, number>} */
    this.lines = new WeakMap();
    /** The line of the loop or function that ran last. @type {number | undefined} */
    this.line = undefined;
    this.moment = { at: -1, steps: 0, asyncCalls: 0, messages: 0, rounds: 0 };
    this.messages = 0;
    this.bytes = 0;
    this.timersFired = 0;
    /** The latest messages, as a ring buffer. @type {string[]} */
    this.recent = [];
    /** The iterations of each loop in the last tenth of the step budget, by line. @type {Map<number, number>} */
    this.hotLoops = new Map();
  }

  /**
   * Begins a round, in which nodes receive messages and run their timers.
   * @param {number} at  the simulated time
   */
  beginRound(at) {
    if (at !== this.moment.at) {
      this.moment = { at, steps: 0, asyncCalls: 0, messages: 0, rounds: 0 };
      this.hotLoops.clear();
    }
    if (++this.moment.rounds >= ROUNDS_MAX) this.flooded('The nodes kept sending messages without letting time pass.');
  }

  /** @param {number} line  of a loop that begins an iteration */
  loop(line) {
    if (this.moment.steps > 0.9 * STEPS_MAX) this.hotLoops.set(line, (this.hotLoops.get(line) ?? 0) + 1);
    this.call(line);
  }

  /** @param {number} line  of a function that is entered */
  call(line) {
    if (this.exceeded) throw this.exceeded;
    this.line = line;
    if (++this.moment.steps <= STEPS_MAX) return;
    // An inner loop that ends runs more often than the endless loop around it, so the outermost one is reported.
    const loop = this.hotLoops.size ? Math.min(...this.hotLoops.keys()) : undefined;
    const cause = loop
      ? 'This loop does not end. A loop that waits for something needs an `await`, such as `await cx.sleep(100)`.'
      : 'This function probably calls itself without end.';
    this.exceed(`${cause} The code took ${number(STEPS_MAX)} steps without letting time pass.`, loop ?? line);
  }

  /** @param {number} line  of an async function that is entered */
  asyncCall(line) {
    this.call(line);
    if (++this.moment.asyncCalls <= ASYNC_CALLS_MAX) return;
    this.exceed(
      `Async functions were called ${number(ASYNC_CALLS_MAX)} times without letting time pass. ` +
        'This function probably calls itself without end, or a loop calls it without `await cx.sleep(100)`.',
      line,
    );
  }

  /** @param {number} pending  the number of timers, including a new one */
  timerSet(pending) {
    if (pending <= TIMERS_MAX) return;
    this.exceed(
      `More than ${number(TIMERS_MAX)} timers are pending. A loop probably calls \`cx.sleep\` without \`await\`, ` +
        'or timers start more timers than they end.',
      this.line,
    );
  }

  timerFired() {
    if (++this.timersFired <= TIMERS_FIRED_MAX) return;
    this.exceed(
      `More than ${number(TIMERS_FIRED_MAX)} timers fired. Wait longer between rounds, ` +
        'and start a repeating timer once in `background`, not for every request.',
    );
  }

  /** @param {string} line  a message that a node sends */
  message(line) {
    if (this.exceeded) throw this.exceeded;
    this.recent[this.messages++ % SAMPLE] = line;
    this.bytes += line.length;
    if (++this.moment.messages > BURST_MAX) this.flooded(`The nodes sent ${number(BURST_MAX)} messages at once.`);
    if (this.messages > MESSAGES_MAX) this.flooded(`The nodes sent more than ${number(MESSAGES_MAX)} messages.`);
    if (this.bytes > BYTES_MAX) {
      this.exceed(
        `The nodes sent more than ${BYTES_MAX / 1e6} MB. Send only what the receiver lacks, or send it less often.`,
      );
    }
  }

  /**
   * Records the first line at which a value was thrown or returned, and returns the value.
   * @param {unknown} value
   * @param {number} line
   */
  locate(value, line) {
    if (isObject(value) && !this.lines.has(value)) this.lines.set(value, line);
    return value;
  }

  /**
   * Returns the line of the reader's code that caused an error. The runtime gives a faulty reply as the `cause`.
   * @param {Error} error
   */
  lineOf(error) {
    return this.lines.get(error) ?? (isObject(error.cause) ? this.lines.get(error.cause) : undefined);
  }

  /** @param {string} what  the budget of messages that was exceeded, as a sentence */
  flooded(what) {
    this.exceed(`${what} ${explainFlood(this.recent)}`);
  }

  /**
   * @param {string} message
   * @param {number} [line]
   */
  exceed(message, line) {
    throw (this.exceeded ??= new LimitError(message, line));
  }
}

/**
 * @param {unknown} value
 * @returns {value is object}
 */
function isObject(value) {
  return typeof value === 'object' && value !== null;
}

/**
 * Returns what most of the messages have in common, and the likely mistake.
 * @param {string[]} lines
 */
function explainFlood(lines) {
  const requests = lines.flatMap(requestOf);
  const body = mostFrequent(requests.map((request) => JSON.stringify(request)));
  if (body.count >= LOOP_MIN) {
    const { message } = JSON.parse(body.value);
    const what = typeof message === 'number' ? `forwarded value ${message}` : `sent \`${body.value.slice(0, 80)}\``;
    return (
      `They ${what} at least ${number(body.count)} times. ` +
      'Remember what a node has already seen and forward only what is new, and check for a loop that sends without waiting.'
    );
  }
  const type = mostFrequent(requests.map((request) => `${request.type}`));
  const most = type.count ? `Most recent requests have the type \`${type.value}\`. ` : '';
  return `${most}Forward only what is new, send to fewer nodes, or put several values in one message.`;
}

/**
 * Returns the body of a request without its id, and nothing for a reply or a line that is not a message.
 * @param {string} line
 * @returns {Record<string, unknown>[]}
 */
function requestOf(line) {
  try {
    const { msg_id: _, ...body } = JSON.parse(line).body;
    return 'in_reply_to' in body ? [] : [body];
  } catch {
    return [];
  }
}

/** @param {string[]} values */
function mostFrequent(values) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  let best = { value: '', count: 0 };
  for (const value of values) {
    const count = (counts.get(value) ?? 0) + 1;
    counts.set(value, count);
    if (count > best.count) best = { value, count };
  }
  return best;
}
