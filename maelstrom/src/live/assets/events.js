// Receives the run's server-sent events over one connection for all tabs. A browser allows only six connections per
// server, and each open event stream occupies one. The tab that holds a lock reads the stream and forwards each event
// to the other tabs.

/** How long a visible tab waits for an event before it takes over the stream, in milliseconds. */
const SILENCE = 3000;
/**
 * How long a tab waits for an event before it reports Eddy as lost, in milliseconds. Eddy sends ten events per second,
 * even while the run's clock is stopped. A shorter wait would not leave time to take over the stream.
 */
const PATIENCE = SILENCE + 2000;

export class Events {
  /**
   * @param {(part: string, hasGap: boolean) => void} take  called once with the data of each event; `hasGap` says
   *   whether this tab has missed the event before it
   * @param {() => void} lose  called whenever the connection fails or falls silent; events may resume afterward
   */
  constructor(take, lose) {
    this.take = take;
    this.lose = lose;
    this.deadline = setTimeout(lose, PATIENCE);
    this.isClosed = false;
    /** The ID of the last event received. */
    this.last = -1;
    this.heardAt = performance.now();
    /** @type {EventSource | undefined} */
    this.source = undefined;
    // The path contains the cluster's token, so each cluster has its own lock and channel.
    this.name = `eddy${location.pathname}`;
    if (!('locks' in navigator) || !('BroadcastChannel' in window)) {
      this.read();
      return;
    }
    this.tabs = new BroadcastChannel(this.name);
    this.tabs.onmessage = ({ data: [id, part] }) => this.hear(id, part);
    this.queue({});
    this.watch = setInterval(() => this.check(), SILENCE / 3);
  }

  /**
   * Requests the lock, and opens the event stream once this tab holds it.
   * @param {LockOptions} options
   */
  queue(options) {
    const held = navigator.locks.request(this.name, options, () => {
      this.read();
      // This promise never settles, so the tab holds the lock until it closes or another tab steals the lock.
      return new Promise(() => {});
    });
    held.catch(() => {
      // Another tab stole the lock.
      this.source?.close();
      this.source = undefined;
      this.queue({});
    });
  }

  read() {
    if (this.isClosed) return;
    this.source = new EventSource(this.last < 0 ? 'events' : `events?after=${this.last}`);
    this.source.onerror = this.lose;
    this.source.onmessage = ({ lastEventId, data }) => {
      this.tabs?.postMessage([Number(lastEventId), data]);
      this.hear(Number(lastEventId), data);
    };
  }

  /**
   * @param {number} id
   * @param {string} part
   */
  hear(id, part) {
    this.heardAt = performance.now();
    if (id <= this.last) return;
    const hasGap = id > this.last + 1;
    this.last = id;
    clearTimeout(this.deadline);
    this.deadline = setTimeout(this.lose, PATIENCE);
    this.take(part, hasGap);
  }

  /** Steals the lock if events have stopped arriving. The browser may have suspended the hidden tab that holds it. */
  check() {
    if (this.source || document.hidden || performance.now() < this.heardAt + SILENCE) return;
    this.heardAt = performance.now();
    this.queue({ steal: true });
  }

  close() {
    this.isClosed = true;
    clearTimeout(this.deadline);
    clearInterval(this.watch);
    this.source?.close();
    this.tabs?.close();
  }
}
