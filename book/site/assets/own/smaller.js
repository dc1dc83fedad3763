// The smallest run in which a node fails in the same way. A smaller run counts only if a correct node passes it: the last
// step of the lesson.

/** @typedef {import('../clusters.js').Answer} Answer */
/** @typedef {import('../clusters.js').Question} Question */

/** The seeds that are tried for each size. */
const SEEDS = 3;
/** Above this rate, in ops/s, each attempt takes seconds, so the rate is reduced before anything else. */
const SLOW_RATE = 100;

/**
 * Returns what went wrong, without its details.
 * @param {Answer} answer
 */
function failure({ error, verdict, story, explanation }) {
  if (error !== undefined) return error;
  return verdict === 'valid'
    ? ''
    : (story?.anomaly ?? (explanation ?? verdict).split(/[:\n]/, 2).join(':').replace(/\d+/g, '0'));
}

/**
 * Returns the smallest question found whose run fails like that of `question`.
 * @param {Question} question
 * @param {(question: Question) => Promise<Answer>} own  asks about the reader's node
 * @param {(question: Question) => Promise<Answer>} correct  asks about a correct one
 */
export async function smallest(question, own, correct) {
  const wanted = failure(await own({ ...question, brief: true }));
  const fails = async (/** @type {Question} */ smaller) => {
    const brief = { ...smaller, brief: true };
    return failure(await own(brief)) === wanted && (await correct(brief)).verdict === 'valid';
  };
  let best = question;
  for (let hasShrunk = true; hasShrunk;) {
    hasShrunk = false;
    for (const smaller of candidates(best)) {
      for (let seed = 0; seed < SEEDS && !hasShrunk; seed++) {
        const candidate = { ...smaller, seed: (best.seed ?? 1) + seed };
        if (!(await fails(candidate))) continue;
        [best, hasShrunk] = [candidate, true];
      }
      if (hasShrunk) break;
    }
  }
  return best;
}

/**
 * Returns smaller questions, the smallest first.
 * @param {Question} question
 */
function* candidates(question) {
  const { nodes = 1, seconds = 1, rate = 1, faults = [], latency_ms = 0 } = question;
  if (rate > SLOW_RATE) yield { ...question, rate: SLOW_RATE };
  if (faults.length) yield { ...question, faults: [] };
  for (const fewer of new Set([2, Math.ceil(nodes / 2), nodes - 1])) {
    if (fewer < nodes && fewer > 0)
      yield {
        ...question,
        nodes: fewer,
        concurrency: question.concurrency && Math.min(question.concurrency, 2 * fewer),
      };
  }
  if (seconds > 2) yield { ...question, seconds: Math.ceil(seconds / 2) };
  if (rate > 1) yield { ...question, rate: Math.ceil(rate / 4) };
  if (latency_ms > 0) yield { ...question, latency_ms: 0 };
}
