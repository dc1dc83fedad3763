// A run on its page: the cluster in motion, what the reader does to it, the verdict, and the events as text.

import { by, element } from '../../../maelstrom/src/report/assets/cluster/dom.js';
import { Commands } from './commands.js';
import { Stage } from './stage.js';
import { showVerdict, writeEvents } from './verdict.js';

/** @typedef {import('./edits.js').EditedAnswer} Answer */

export class Scene {
  /**
   * @param {import('./clusters.js').Spec[]} requests  what the reader can send
   * @param {() => void} onChange  asks anew, since the reader did something to the cluster
   */
  constructor(requests, onChange) {
    this.requests = requests;
    /** @type {Stage | undefined} */
    this.stage = undefined;
    this.commands = new Commands(() => this.stage?.now ?? 0, onChange);
  }

  /**
   * Shows a run.
   * @param {Answer} answer
   * @param {boolean} isOther  whether it is of another cluster, and not the same one with another future
   * @param {string} name  the step or the challenge that ran
   * @param {string[]} [cited]  the names of the metrics to show besides the main ones
   */
  show(answer, isOther, name, cited = []) {
    const { commands } = this;
    if (this.stage) this.stage.take(answer, isOther);
    else {
      this.stage = new Stage(answer, {
        onNode: (node) => commands.select(node),
        onCut: (side, rest) => commands.add({ do: 'cut', groups: [side, rest] }),
      });
      commands.mark(this.stage);
    }
    const { stage } = this;
    commands.offer(Array.from({ length: answer.setting.nodes }, (_, i) => `n${i}`), this.requests);
    commands.show(answer.edit);
    for (const button of by('steps').children) {
      if (button.textContent === name) button.setAttribute('aria-current', 'step');
      else button.removeAttribute('aria-current');
    }
    showVerdict(answer, name, (time) => stage.seek(time), cited);
    by('verdict').firstElementChild?.append(...extensionNote(answer));
    const events = /** @type {HTMLDetailsElement} */ (by('events'));
    events.ontoggle = () => events.open && writeEvents(stage.recording);
    if (events.open) writeEvents(stage.recording);
  }
}

/**
 * Returns a note that the reader's changes have made a run longer, if they have.
 * @param {Answer} answer
 */
function extensionNote({ run, edit }) {
  const [before, now] = [edit.originalEnd, run.end].map((time) => (time / 1e6).toFixed(1));
  if (Number(now) <= Number(before)) return [];
  const text = ` from ${before} s to ${now} s, but its load was not. The metrics include the extra time, which alone can change the verdict.`;
  return [element('small', {}, element('b', {}, 'The run was extended'), text)];
}
