// Sets up the controls of the story, which is the diagram that explains what went wrong in a run.

import { picture } from './export.js';
import { Walk } from './walk.js';

const figure = document.querySelector('figure.story');
if (figure instanceof HTMLElement) {
  const walk = new Walk(figure);
  for (const button of figure.querySelectorAll('[data-save]')) {
    button.addEventListener('click', () => {
      const title = walk.sentence() || document.querySelector('h1')?.textContent || '';
      void picture(figure, title).save(button.getAttribute('data-save') === 'png');
    });
  }
}
