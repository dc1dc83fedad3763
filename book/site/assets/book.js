// The entry point of lessons and the index.

import { openPage } from './clusters.js';
import { recordStep, showProgress } from './course.js';
import { Lesson } from './lesson.js';

/** @typedef {import('./lesson.js').About} About */

const isIndex = document.querySelector('.course') !== null;

// The event also fires when the Back button restores the page from the browser's cache.
if (isIndex) addEventListener('pageshow', showProgress);

openPage((/** @type {About} */ about, clusters, challenge) => {
  /** @param {string} step */
  const onStep = (step) => {
    if (!isIndex && about.steps.some(({ name }) => name === step)) recordStep(about.challenge, step);
  };
  return new Lesson(about, clusters, challenge, onStep).open();
});
