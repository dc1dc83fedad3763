// Runs a scenario with the reader's changes to its commands. It needs no page, so the tests run it for every scenario.
//
// A change affects only what follows it, because the scenario itself is never altered to make room for one. The
// reader's commands reach the simulator as additions; see `Additions` in `eddy_harness::steering`.

/** @typedef {import('./clusters.js').Answer} Answer */
/** @typedef {import('./clusters.js').Question} Question */
/** @typedef {import('./commands.js').Command} Command */
/** @typedef {Answer['run']['faults'][number]} Fault */

/**
 * What became of the reader's changes.
 * @typedef {object} Edit
 * @property {boolean} isEffective  whether the run differs from the scenario's
 * @property {Map<Command, string>} ignored  the commands without effect, with the reason
 * @property {Command[]} repairs  the restarts and other repairs that the simulator made without a command
 * @property {number} until  the time in seconds to which the run continues because of a command, or 0
 * @property {number} originalEnd  the end of the run without the changes in microseconds, or Infinity if this is that run
 */

/**
 * What is needed of the *originals*, the runs of scenarios without changes, by request.
 * @typedef {Map<string, Pick<Answer, 'load_end' | 'end' | 'command_effects'>>} Originals
 */

/** @typedef {Answer & { edit: Edit }} EditedAnswer */

/** How long a run continues after an added command, in seconds, as in the simulator's `additions.rs`. */
const WATCH_SECONDS = 6;
/** The latest time of an added command, in seconds, as in `request.rs`. */
const ADDED_AT_MAX = 180;

const AFTER_FINAL_READS = 'the run ends with the final reads, which had begun';

/** The command that starts each fault, and those that end it. The first of those is what the simulator does by itself. */
const FAULTS = [
  { name: 'kill', start: 'kill', ends: ['restart'] },
  { name: 'pause', start: 'pause', ends: ['resume', 'kill', 'restart'] },
  { name: 'partition', start: 'cut', ends: ['heal', 'cut'] },
  { name: 'loss', start: 'lose', ends: ['heal', 'lose'] },
  { name: 'delays', start: 'delay', ends: ['heal', 'delay'] },
  { name: 'duplication', start: 'duplicate', ends: ['heal', 'duplicate'] },
];

/**
 * Returns the commands of a schedule.
 * @param {string} [lines]
 * @returns {Command[]}
 */
export function parseCommands(lines = '') {
  return lines
    .split('\n')
    .filter((line) => /^\s*\{/.test(line))
    .map((line) => JSON.parse(line));
}

/**
 * Runs a scenario with other commands than its own. The generated load and faults end when they do in the original.
 *
 * Even an added command without effect makes the simulator wait for it, so the run is repeated without such commands.
 * @param {(question: Question) => Promise<Answer>} ask
 * @param {Question} scenario
 * @param {Command[]} commands
 * @param {Originals} [originals]  saves running the original again for each change
 * @returns {Promise<EditedAnswer>}
 */
export async function runEdited(ask, scenario, commands, originals = new Map()) {
  const { own, added: all } = difference(scenario, commands);
  const kept = own.filter((command) => command !== undefined);
  const hasRemoved = kept.length < own.length;
  /** @type {Edit['ignored']} */
  const ignored = new Map();
  for (const command of all) {
    if (command.at > ADDED_AT_MAX) ignored.set(command, `a run takes commands for at most ${ADDED_AT_MAX} s`);
  }
  const key = JSON.stringify({ ...scenario, brief: undefined });
  for (;;) {
    const added = all.filter((command) => !ignored.has(command));
    /** @type {Edit} */
    const edit = { isEffective: hasRemoved || added.length > 0, ignored, repairs: [], until: 0, originalEnd: Infinity };
    const original = originals.get(key);
    if (!edit.isEffective || !original) {
      const answer = await ask(edit.isEffective ? { ...scenario, brief: true } : scenario);
      if (answer.error !== undefined) return { ...answer, edit };
      const { load_end, command_effects } = answer;
      originals.set(key, { load_end, command_effects, end: endOf(answer, edit) });
      if (!edit.isEffective) return withEnding(answer, edit, kept);
      continue;
    }
    const answer = await ask({
      ...scenario,
      commands: linesOf(kept),
      added: linesOf(added),
      load_end: original.load_end,
    });
    if (answer.error !== undefined) return { ...answer, edit };
    /** @type {(command: Command, effect: boolean | undefined) => void} */
    const note = (command, effect) => {
      if (effect === undefined) ignored.set(command, answer.aborted ? 'the run was aborted' : AFTER_FINAL_READS);
      else if (!effect) ignored.set(command, whyNoEffect(command));
    };
    for (const [i, command] of added.entries()) note(command, answer.effects[i]);
    if (added.some((command) => ignored.has(command))) continue;
    for (const [i, command] of kept.entries()) {
      if (original.command_effects[own.indexOf(command)]) note(command, answer.command_effects[i]);
    }
    if (added.length && !answer.aborted) edit.until = added[added.length - 1].at + WATCH_SECONDS;
    edit.originalEnd = original.end;
    return withEnding(answer, edit, [...kept, ...added]);
  }
}

/**
 * Sorts `commands` into the scenario's own and the added ones, each in the order in which the simulator executes them.
 * `own` has `undefined` in place of a command that the reader has removed. A moved command is removed and added.
 * @param {Question} scenario
 * @param {Command[]} commands
 */
function difference(scenario, commands) {
  /** @param {Command} command */
  const dueAt = (command) => (['hold', 'drop'].includes(command.do) ? 0 : command.at);
  const added = [...commands].sort((a, b) => a.at - b.at);
  const own = parseCommands(scenario.commands)
    .sort((a, b) => dueAt(a) - dueAt(b))
    .map((command) => {
      const index = added.findIndex((other) => JSON.stringify(other) === JSON.stringify(command));
      return index < 0 ? undefined : added.splice(index, 1)[0];
    });
  return { own, added };
}

/**
 * Returns how long the simulator has run, in microseconds. The history does not cover idle time at the end.
 * @param {Answer} answer
 * @param {Edit} edit
 */
function endOf({ end, load_end }, { until }) {
  return Math.max(end, load_end ?? 0, Math.round(until * 1e6));
}

/** @param {Command[]} commands */
function linesOf(commands) {
  return commands.map((command) => JSON.stringify(command)).join('\n');
}

/** @param {Command} command */
function whyNoEffect({ do: what, node }) {
  /** @type {Record<string, string>} */
  const reasons = {
    cut: 'those links were already cut',
    heal: 'no command had broken the network at that time',
    kill: `${node} was already down`,
    restart: `${node} was not down`,
    pause: `${node} was already paused or down`,
    resume: `${node} was not paused`,
    request: `${node} was down`,
  };
  return reasons[what] ?? 'its time had passed';
}

/**
 * Returns the answer with what became of the faults that commands started and no command ended.
 *
 * The simulator repairs them before the final reads. Without final reads they stay, although the recording ends them
 * with its last operation.
 * @param {Answer} answer
 * @param {Edit} edit
 * @param {Command[]} commands
 * @returns {EditedAnswer}
 */
function withEnding(answer, edit, commands) {
  const { run } = answer;
  // A brief answer has no recording.
  if (!run) return { ...answer, edit };
  const executed = commands.filter((command) => !edit.ignored.has(command));
  /** @type {(fault: Fault, kinds: string[], time: number) => boolean} */
  const isOrdered = ({ nodes }, kinds, time) =>
    executed.some(
      ({ at, do: what, node }) =>
        kinds.includes(what) && Math.abs(at * 1e6 - time) < 1000 && (!node || nodes.includes(node)),
    );
  /** @type {Map<string, Command>} */
  const repairs = new Map();
  const faults = run.faults.map((fault, i) => {
    if (answer.unrepaired[i]) return { ...fault, to: Infinity };
    const kind = FAULTS.find(({ name }) => name === fault.name);
    if (!kind || !isOrdered(fault, [kind.start], fault.from) || isOrdered(fault, kind.ends, fault.to)) return fault;
    const repair = { at: fault.to / 1e6, do: kind.ends[0], node: kind.ends[0] === 'heal' ? undefined : fault.nodes[0] };
    repairs.set(JSON.stringify(repair), repair);
    return fault;
  });
  return {
    ...answer,
    run: { ...run, faults, end: endOf(answer, edit) },
    edit: { ...edit, repairs: [...repairs.values()].sort((a, b) => a.at - b.at) },
  };
}
