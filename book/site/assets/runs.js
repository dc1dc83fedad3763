// The runs of a lesson. A request determines its run, so recent results are reused.

/** @typedef {import('./clusters.js').Answer} Answer */
/** @typedef {import('./clusters.js').Question} Question */

export class Runs {
  /** @param {import('./clusters.js').Clusters} clusters */
  constructor(clusters) {
    this.clusters = clusters;
    /** Resolves when the simulator has answered the latest request. @type {Promise<unknown>} */
    this.idle = Promise.resolve();
    /** Only one recording is kept, because it can take tens of megabytes. @type {Map<string, Promise<Answer>>} */
    this.recordings = new Map();
    /** The results without recordings, which are small. @type {Map<string, Promise<Answer>>} */
    this.summaries = new Map();
  }

  /**
   * Returns a run with its recording.
   * @param {Question} request
   */
  recorded(request) {
    if (!this.recordings.has(JSON.stringify(request))) this.recordings.clear();
    return this.cached(this.recordings, request);
  }

  /**
   * Returns the verdict and the metrics of a run.
   * @param {Question} request
   */
  summary(request) {
    return this.cached(this.summaries, { ...request, brief: true });
  }

  /**
   * @param {Map<string, Promise<Answer>>} cache
   * @param {Question} request
   */
  cached(cache, request) {
    const key = JSON.stringify(request);
    const known = cache.get(key);
    if (known) return known;
    const answer = this.clusters.ask(request);
    cache.set(key, answer);
    this.idle = answer;
    // A worker that has crashed is replaced, so the next attempt may succeed.
    answer.then(({ error }) => error !== undefined && cache.delete(key));
    return answer;
  }
}
