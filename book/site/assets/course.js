// The reader's progress through the course: lessons record it, and the index shows it.

import { by } from '../../../maelstrom/src/report/assets/cluster/dom.js';
import { isSolved, load, save } from './progress.js';

/** @param {string} lesson */
function stepsRun(lesson) {
  return new Set(load(`steps.${lesson}`)?.match(/\S+/g));
}

/**
 * Records that the reader has run a step.
 * @param {string} lesson
 * @param {string} step
 */
export function recordStep(lesson, step) {
  save(`steps.${lesson}`, [...stepsRun(lesson).add(step)].join(' '));
  save('last-lesson', lesson);
}

/** Shows the progress on the index, and points its main button at the lesson that the reader last used. */
export function showProgress() {
  for (const card of document.querySelectorAll('li')) {
    const { lesson } = card.dataset;
    const bar = card.querySelector('progress');
    if (!lesson || !bar) continue;
    bar.value = stepsRun(lesson).size;
    card.querySelector('output')?.replaceChildren(`${bar.value} of ${bar.max} ${bar.max > 1 ? 'steps' : 'step'} run`);
    card.classList.toggle('done', bar.value === bar.max);
    for (const link of card.querySelectorAll('a')) {
      const { challenge } = link.dataset;
      if (!challenge || !isSolved(challenge)) continue;
      link.classList.add('solved');
      link.textContent = `${challenge} ✓`;
    }
    if (lesson === load('last-lesson')) {
      by('start').setAttribute('href', `challenges/${lesson}/index.html`);
      by('start').textContent = `Continue: ${card.querySelector('.title')?.textContent}`;
    }
  }
}
