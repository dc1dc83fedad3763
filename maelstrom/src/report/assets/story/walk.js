// Steps through a story's events, highlighting one at a time and showing its description. A URL fragment such as
// `#event=3` links to an event.

const HINT = 'Walk through the events with ← and →, or select one.';

export class Walk {
  /** @param {HTMLElement} figure  the element that holds the diagram and its list of events */
  constructor(figure) {
    this.figure = figure;
    /** @type {HTMLElement[]} */
    this.events = [...figure.querySelectorAll('ol.events li')].filter((item) => item instanceof HTMLElement);
    /** The number of the selected event, starting at 1, or 0 if none is selected. */
    this.at = 0;
    this.bar = /** @type {HTMLElement} */ (figure.querySelector('.walk'));
    this.bar.hidden = false;
    this.say = /** @type {HTMLElement} */ (this.bar.querySelector('p'));
    const [back, next] = this.bar.querySelectorAll('[data-walk]');
    this.buttons = [/** @type {HTMLButtonElement} */ (back), /** @type {HTMLButtonElement} */ (next)];
    this.buttons[0].addEventListener('click', () => this.select(this.at - 1));
    this.buttons[1].addEventListener('click', () => this.select(this.at + 1));
    figure.addEventListener('click', (event) => this.click(event));
    document.addEventListener('keydown', (event) => this.key(event));
    addEventListener('hashchange', () => this.follow());
    this.show();
    this.follow();
  }

  /** Returns the selected event's description, or '' if none is selected. */
  sentence() {
    return this.at ? this.events[this.at - 1].querySelector('.text')?.textContent ?? '' : '';
  }

  /** Selects the event in the URL fragment. */
  follow() {
    const found = /^#event[=-](\d+)$/.exec(location.hash);
    if (found) {
      this.at = Math.min(Number(found[1]), this.events.length);
      this.show();
    }
  }

  /** @param {number} number  the event, starting at 1, or 0 to clear the selection */
  select(number) {
    this.at = Math.max(0, Math.min(number, this.events.length));
    history.replaceState(null, '', this.at ? `#event=${this.at}` : location.pathname + location.search);
    this.show();
  }

  show() {
    for (const mark of this.figure.querySelectorAll('[data-event]')) {
      const number = Number(mark.getAttribute('data-event')) + 1;
      mark.classList.toggle('now', number === this.at);
      mark.classList.toggle('later', this.at > 0 && number > this.at && !(mark instanceof HTMLElement));
    }
    this.say.textContent = this.at ? `${this.at}/${this.events.length}  ${this.sentence()}` : HINT;
    this.buttons[0].disabled = this.at === 0;
    this.buttons[1].disabled = this.at === this.events.length;
  }

  /** @param {MouseEvent} event */
  click(event) {
    const target = event.target instanceof Element ? event.target : null;
    const mark = target?.closest('[data-event]');
    if (mark && !target?.closest('a')) {
      this.select(Number(mark.getAttribute('data-event')) + 1);
    }
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const isTyping = event.target instanceof Element && event.target.closest('input, select, textarea');
    if (isTyping || event.ctrlKey || event.metaKey || event.altKey || event.shiftKey) {
      return;
    }
    /** @type {Record<string, number>} */
    const places = { ArrowLeft: this.at - 1, ArrowRight: this.at + 1, Home: 1, End: this.events.length, Escape: 0 };
    const isPaging = event.key === 'Home' || event.key === 'End';
    // Home and End scroll the page as usual, unless an event is selected.
    if (event.key in places && !(isPaging && this.at === 0)) {
      event.preventDefault();
      this.select(places[event.key]);
    }
  }
}
