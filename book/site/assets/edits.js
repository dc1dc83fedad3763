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
 */

/** @typedef {Answer & { edit: Edit }} EditedAnswer */

/** How long a run continues after an added command, in seconds, as in the simulator's `additions.rs`. */
const WATCH_SECONDS = 6;
/** The latest time of an added command, in seconds, as in `request.rs`. */
const ADDED_AT_MAX = 180;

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
 * Runs a scenario with other commands than its own.
 *
 * Even a command without effect makes the simulator wait for it, so the run is repeated without such commands.
 * @param {(question: Question) => Promise<Answer>} ask
 * @param {Question} scenario
 * @param {Command[]} commands
 * @returns {Promise<EditedAnswer>}
 */
export async function runEdited(ask, scenario, commands) {
  const { question, added: all, hasRemoved } = difference(scenario, commands);
  /** @type {Edit['ignored']} */
  const ignored = new Map();
  for (const command of all) {
    if (command.at > ADDED_AT_MAX) ignored.set(command, `a run takes commands for at most ${ADDED_AT_MAX} s`);
  }
  for (;;) {
    const added = all.filter((command) => !ignored.has(command));
    const answer = await ask(added.length ? { ...question, added: linesOf(added) } : question);
    /** @type {Edit} */
    const edit = { isEffective: hasRemoved || added.length > 0, ignored, repairs: [], until: 0 };
    if (answer.error !== undefined) return { ...answer, edit };
    if (added.every((_, i) => answer.effects[i])) {
      if (added.length) edit.until = added[added.length - 1].at + WATCH_SECONDS;
      const executed = commands.filter((command) => !ignored.has(command));
      return withEnding(answer, edit, executed, Math.max(edit.until, hasRemoved ? answer.setting.seconds : 0));
    }
    for (const [i, command] of added.entries()) {
      if (answer.effects[i] === undefined) ignored.set(command, 'the run ends with the final reads, which had begun');
      else if (!answer.effects[i]) ignored.set(command, whyNoEffect(command));
    }
  }
}

/**
 * Returns the scenario without the commands that the reader has removed, and the commands that they have added, in the
 * order of their times. A moved command counts as both.
 * @param {Question} scenario
 * @param {Command[]} commands
 */
function difference(scenario, commands) {
  const own = parseCommands(scenario.commands);
  const added = [...commands].sort((a, b) => a.at - b.at);
  const kept = own.filter((command) => {
    const index = added.findIndex((other) => JSON.stringify(other) === JSON.stringify(command));
    return index >= 0 && added.splice(index, 1).length > 0;
  });
  if (kept.length === own.length) return { question: scenario, added, hasRemoved: false };
  // The load ends early once nothing more is due. Without `stop`, it could end before the command that was removed.
  const stop = { at: (scenario.seconds ?? 0) - 0.001, do: 'stop' };
  return { question: { ...scenario, commands: linesOf([...kept, stop]) }, added, hasRemoved: true };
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
    restart: `${node} was running`,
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
 * @param {number} seconds  how long the simulator has run at least, even if it recorded no operation
 * @returns {EditedAnswer}
 */
function withEnding(answer, edit, commands, seconds) {
  const { run } = answer;
  // A brief answer has no recording.
  if (!run) return { ...answer, edit };
  /** @type {(fault: Fault, kinds: string[], time: number) => boolean} */
  const isOrdered = ({ nodes }, kinds, time) =>
    commands.some(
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
    run: { ...run, faults, end: Math.max(run.end, Math.round(seconds * 1e6)) },
    edit: { ...edit, repairs: [...repairs.values()].sort((a, b) => a.at - b.at) },
  };
}
