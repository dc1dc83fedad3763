// Keeps a lesson's verdict in view.

import { by } from '../../../maelstrom/src/report/assets/cluster/dom.js';

/** The width from which the cluster is beside the text, as in `book.css`. */
const SIDE_BY_SIDE = '(width > 62rem)';
/** The space that stays free below the verdict when a page opens, in pixels. */
const MARGIN = 8;

export class VerdictView {
  constructor() {
    /** Whether the reader holds a button down, as during a drag. */
    this.isPointerDown = false;
    for (const type of /** @type {const} */ (['pointerdown', 'pointermove', 'pointerup', 'pointercancel'])) {
      document.addEventListener(type, ({ buttons }) => (this.isPointerDown = buttons > 0), { capture: true });
    }
    // The first run takes a while, and the reader may have started to read. Their scrolling is not to be undone.
    this.hasReaderMoved = false;
    for (const type of ['wheel', 'touchmove', 'keydown', 'pointerdown']) {
      addEventListener(type, () => (this.hasReaderMoved = true), { once: true, passive: true });
    }
    for (const type of ['scroll', 'resize']) addEventListener(type, () => this.updateBar(), { passive: true });
    by('outcome').onclick = () => this.goToCluster();
  }

  get isSideBySide() {
    return matchMedia(SIDE_BY_SIDE).matches;
  }

  /** The first paragraph of the verdict, if there is one. */
  get headline() {
    return by('verdict').firstElementChild;
  }

  /** Brings the verdict of the first run into view, without losing the place in the text that the address names. */
  open() {
    const [navigation] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType('navigation'));
    // After a reload or Back, the browser restores the reader's place.
    const isRestored = ['reload', 'back_forward'].includes(navigation?.type);
    const isLinkToRun = /[?&](run|step)=/.test(location.search) && !location.hash && !isRestored;
    if (this.isSideBySide) {
      // The panel starts below the navigation, so its end is off the screen. `scrollIntoView` would move the text too.
      const overhang = (this.headline?.getBoundingClientRect().bottom ?? 0) + MARGIN - innerHeight;
      by('stage').scrollTop += Math.max(0, overhang);
    } else if (isLinkToRun && !this.hasReaderMoved) this.goToCluster();
    this.updateBar();
  }

  /**
   * Scrolls to the verdict, unless the reader is dragging something or has left the cluster in the meantime.
   * @param {boolean} rewinds  whether the run is of another step or scenario
   */
  reveal(rewinds) {
    const { top, bottom } = by('stage').getBoundingClientRect();
    if (!this.isPointerDown && top < innerHeight && bottom > 0) {
      // Where not everything fits, a later call wins. On a narrow screen, the metrics would push the cluster out of view.
      if (this.isSideBySide) {
        if (rewinds) by('stage').scrollTop = 0;
        by('verdict').querySelector('dl')?.scrollIntoView({ block: 'nearest' });
        if (rewinds) by('summary').scrollIntoView({ block: 'nearest' });
      }
      this.headline?.scrollIntoView({ block: 'nearest' });
    }
    this.updateBar();
  }

  goToCluster() {
    by('stage').scrollIntoView({ block: 'start' });
    this.headline?.scrollIntoView({ block: 'nearest' });
    this.updateBar();
  }

  /** On a narrow screen, a bar at the bottom repeats the verdict while that is out of view. */
  updateBar() {
    const { top = 0, bottom = 0 } = this.headline?.querySelector('b')?.getBoundingClientRect() ?? {};
    by('outcome').hidden = this.isSideBySide || (top >= 0 && bottom <= innerHeight);
  }
}
