// A canvas that is sized in CSS pixels, and uses the page's colors in both the light and the dark scheme.

/** The CSS custom properties that drawings use as colors; see page.css. */
const COLOURS = ['bg', 'card', 'fg', 'quiet', 'line', 'hair', 'panel', 'link', 'wrong', 'fault', 'fault-ink', 'ok', 'info',
  'fail', 'type-0', 'type-1', 'type-2', 'type-3', 'type-4', 'type-setup'];

export class Surface {
  /**
   * @param {HTMLCanvasElement} canvas
   * @param {() => void} onChange  called when the size or color scheme changes, so the canvas must be redrawn
   */
  constructor(canvas, onChange) {
    this.canvas = canvas;
    const context = canvas.getContext('2d');
    if (!context) throw new Error('this browser cannot draw');
    this.context = context;
    this.width = 0;
    this.height = 0;
    this.font = '';
    /** @type {Record<string, string>} */
    this.colours = {};
    this.readColours();
    this.resize();
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => {
      this.readColours();
      onChange();
    });
    new ResizeObserver(() => {
      this.resize();
      onChange();
    }).observe(canvas);
  }

  readColours() {
    const style = getComputedStyle(document.body);
    for (const name of COLOURS) this.colours[name] = style.getPropertyValue(`--${name}`).trim();
    this.font = style.fontFamily || 'system-ui, sans-serif';
  }

  resize() {
    const ratio = window.devicePixelRatio || 1;
    this.width = this.canvas.clientWidth;
    this.height = this.canvas.clientHeight;
    this.canvas.width = Math.round(this.width * ratio);
    this.canvas.height = Math.round(this.height * ratio);
    this.context.setTransform(ratio, 0, 0, ratio, 0, 0);
  }

  /**
   * Resolves a CSS variable to a color that the canvas accepts.
   * @param {string} value  such as `var(--link)`
   */
  colour(value) {
    return this.colours[value.replace(/^var\(--|\)$/g, '')] ?? value;
  }
}
