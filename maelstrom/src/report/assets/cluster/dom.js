// DOM helpers. Text from nodes is only ever inserted as text, so it cannot inject markup.

const SVG = 'http://www.w3.org/2000/svg';

/**
 * Returns the element with an ID. Throws if the page has none.
 * @param {string} id
 * @returns {HTMLElement}
 */
export function by(id) {
  const found = document.getElementById(id);
  if (!found) throw new Error(`the page has no element ${id}`);
  return found;
}

/**
 * Creates an element with properties and children.
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} name
 * @param {Partial<HTMLElementTagNameMap[K]>} [properties]
 * @param {...(Node | string | null | undefined)} children  empty children are skipped
 * @returns {HTMLElementTagNameMap[K]}
 */
export function element(name, properties = {}, ...children) {
  const made = Object.assign(document.createElement(name), properties);
  for (const child of children) if (child) made.append(child);
  return made;
}

/**
 * Creates an SVG element with attributes and children.
 * @param {string} name
 * @param {Record<string, string | number>} [attributes]
 * @param {...(Node | string)} children
 * @returns {SVGElement}
 */
export function svg(name, attributes = {}, ...children) {
  const made = document.createElementNS(SVG, name);
  set(made, attributes);
  made.append(...children);
  return /** @type {SVGElement} */ (made);
}

/**
 * Sets attributes. Skips those that already have the right value, which saves the browser work.
 * @param {Element} node
 * @param {Record<string, string | number>} attributes
 */
export function set(node, attributes) {
  for (const name in attributes) {
    const value = String(attributes[name]);
    if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  }
}

/**
 * Sets an element's text, unless it already has that text.
 * @param {Element} node
 * @param {string} text
 */
export function write(node, text) {
  if (node.textContent !== text) node.textContent = text;
}

/**
 * The children of an SVG element, cached by key. In each frame, `get` returns or creates the children that are needed,
 * and `sweep` removes the rest. Reusing elements preserves their focus and hover state.
 */
export class Children {
  /** @param {SVGElement} parent */
  constructor(parent) {
    this.parent = parent;
    /** @type {Map<string, SVGElement>} */
    this.known = new Map();
    /** @type {Set<string>} */
    this.asked = new Set();
  }

  /**
   * @param {string} key
   * @param {() => SVGElement} make
   */
  get(key, make) {
    this.asked.add(key);
    let child = this.known.get(key);
    if (!child) {
      child = make();
      this.known.set(key, child);
      this.parent.append(child);
    }
    return child;
  }

  /** Removes the children that `get` has not returned since the last sweep. */
  sweep() {
    if (this.asked.size < this.known.size) {
      for (const [key, child] of this.known) {
        if (this.asked.has(key)) continue;
        child.remove();
        this.known.delete(key);
      }
    }
    this.asked.clear();
  }
}
