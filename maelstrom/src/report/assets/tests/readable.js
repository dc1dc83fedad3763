// Runs in a page, and evaluates to a sentence for each table or chart that cannot be read at the current width.

(() => {
  const faults = [];
  const screen = document.documentElement.clientWidth;
  const visible = (root, selector) => [...root.querySelectorAll(selector)].filter((element) => element.checkVisibility());
  const box = (element) => element.getBoundingClientRect();
  const describe = (element) => `"${(element.textContent || element.getAttribute('class') || '').slice(0, 40)}"`;
  const isWithin = (inner, left, right) => inner.left >= left - 1 && inner.right <= right + 1;
  const covers = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 0.5
    && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 0.5;

  for (const details of document.querySelectorAll('details')) details.open = true;
  if (document.documentElement.scrollWidth > screen) faults.push('the page is wider than the screen');

  for (const scroller of visible(document, '.scroll')) {
    scroller.scrollLeft = scroller.scrollWidth;
    for (const { cells } of scroller.querySelectorAll('tr')) {
      const [name, ...values] = cells;
      if (!isWithin(box(name), 0, screen) || name.scrollWidth > name.clientWidth + 1) faults.push(`${describe(name)} is out of view`);
      for (const cell of values) {
        const room = box(scroller).width - (box(cell).top < box(name).bottom - 1 ? box(name).width : 0);
        if (box(cell).width > room + 1) faults.push(`${describe(cell)} does not fit beside ${describe(name)}`);
        if (box(cell).right > screen) faults.push(`${describe(cell)} cannot be reached`);
      }
    }
  }

  for (const chart of visible(document, 'svg.plot, .strips figure')) {
    const frame = box(chart);
    const title = chart.ariaLabel ?? chart.firstElementChild.textContent;
    if (!isWithin(frame, 0, screen)) faults.push(`${title} is wider than the screen`);
    if (chart.viewBox && frame.width < 0.9 * chart.viewBox.baseVal.width) faults.push(`${title} is scaled down`);
    // A path with a name is a series of a scatter plot, whose points may coincide.
    const parts = visible(chart, 'text, p, .mark, .swatch, :is(.marks, .dots):not([data-name]), .dot').map((part) => {
      const { left, top, right, bottom } = box(part);
      // The box of a line omits its stroke.
      const padding = part.matches('.dot') ? parseFloat(getComputedStyle(part).strokeWidth) / 2 : 0;
      return { name: describe(part), left: left - padding, top: top - padding, right: right + padding, bottom: bottom + padding };
    });
    for (const [index, part] of parts.entries()) {
      if (!isWithin(part, frame.left, frame.right) || part.top < frame.top || part.bottom > frame.bottom) faults.push(`${part.name} is outside ${title}`);
      for (const other of parts.slice(0, index)) {
        if (covers(part, other)) faults.push(`${part.name} covers ${other.name} in ${title}`);
      }
    }
  }
  return faults;
})();
