// Exports the story's diagram as a self-contained SVG or PNG file, with its colors and a headline.

const MARGIN = 24;
const HEADLINE_SIZE = 24;
/** The resolution of an exported PNG, in pixels per SVG unit. */
const SCALE = 3;

/**
 * @param {HTMLElement} figure  the element that holds the diagram and its list of events
 * @param {string} title  the headline above the diagram
 */
export function picture(figure, title) {
  const drawings = [...figure.querySelectorAll('svg')];
  const drawing = /** @type {SVGSVGElement} */ (drawings.find((svg) => svg.getClientRects().length > 0));
  const layout = drawing.parentElement?.className ?? 'wide';
  const { width, height } = drawing.viewBox.baseVal;
  const lines = wrapped(title, width - 2 * MARGIN);
  const top = MARGIN + lines.length * HEADLINE_SIZE * 1.3;
  const size = { width, height: height + top + MARGIN };
  const headline = lines.map((line, number) => {
    const y = MARGIN + HEADLINE_SIZE * (0.8 + 1.3 * number);
    return `<text class="headline" x="${MARGIN}" y="${y}">${escaped(line)}</text>`;
  });
  const text = `<svg xmlns="http://www.w3.org/2000/svg" class="story" width="${size.width}" height="${size.height}"
    viewBox="0 0 ${size.width} ${size.height}"><style>${style(drawing)}</style>
    <rect width="100%" height="100%" fill="var(--card)"/>${headline.join('')}
    <g class="${layout}" transform="translate(0 ${top})">${drawing.innerHTML}</g></svg>`;
  return {
    text,
    /** @param {boolean} asPixels whether to save a PNG instead of an SVG */
    async save(asPixels) {
      const vector = new Blob([text], { type: 'image/svg+xml' });
      const blob = asPixels ? await pixels(vector, size) : vector;
      const link = document.createElement('a');
      link.href = URL.createObjectURL(blob);
      link.download = `${figure.dataset.name || 'story'}.${asPixels ? 'png' : 'svg'}`;
      link.click();
      setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
    },
  };
}

/**
 * Returns the diagram's style sheet, with the page's current colors filled in.
 * @param {Element} drawing
 */
function style(drawing) {
  const sheet = document.getElementById('story-style')?.textContent ?? '';
  const names = new Set(sheet.match(/--[a-z-]+/g));
  const computed = getComputedStyle(drawing);
  const colours = [...names].map((name) => `${name}:${computed.getPropertyValue(name)}`);
  return escaped(`svg{${colours.join(';')};font-family:${computed.fontFamily}}${sheet}
    .story text.headline{font-size:${HEADLINE_SIZE}px;font-weight:650;text-anchor:start}.story .narrow{display:inline}`);
}

/**
 * @param {string} text
 * @param {number} width
 */
function wrapped(text, width) {
  const ruler = /** @type {CanvasRenderingContext2D} */ (document.createElement('canvas').getContext('2d'));
  ruler.font = `650 ${HEADLINE_SIZE}px ${getComputedStyle(document.body).fontFamily}`;
  /** @type {string[]} */
  const lines = [];
  for (const word of text.trim().split(/\s+/)) {
    const longer = lines.length ? `${lines[lines.length - 1]} ${word}` : word;
    if (lines.length && ruler.measureText(longer).width <= width) {
      lines[lines.length - 1] = longer;
    } else {
      lines.push(word);
    }
  }
  return lines;
}

/** @param {string} text */
function escaped(text) {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}

/**
 * @param {Blob} vector
 * @param {{width: number, height: number}} size
 * @returns {Promise<Blob>}
 */
async function pixels(vector, size) {
  const image = new Image();
  image.src = URL.createObjectURL(vector);
  await image.decode();
  const canvas = document.createElement('canvas');
  canvas.width = size.width * SCALE;
  canvas.height = size.height * SCALE;
  canvas.getContext('2d')?.drawImage(image, 0, 0, canvas.width, canvas.height);
  URL.revokeObjectURL(image.src);
  return new Promise((resolve, reject) => {
    canvas.toBlob((blob) => (blob ? resolve(blob) : reject(new Error('no picture'))), 'image/png');
  });
}
