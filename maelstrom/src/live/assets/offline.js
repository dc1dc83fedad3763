// Stores the page of a finished run in the browser, because Eddy exits when the run ends. `worker.js` serves it.

export class OfflinePage {
  /** Call this before any script has changed the page. */
  constructor() {
    this.page = /** @type {HTMLElement} */ (document.documentElement.cloneNode(true));
    // Where storage is blocked, the page works as long as Eddy runs.
    navigator.serviceWorker?.register('worker.js').catch(() => {});
  }

  /**
   * Stores the page in place of that of any earlier run on this port.
   * @param {unknown} setting  the data to embed, which includes the run's last event
   */
  async store(setting) {
    const data = /** @type {Element} */ (this.page.querySelector('#data'));
    // `</script>` inside the data would close the element.
    data.textContent = JSON.stringify(setting).replaceAll('<', '\\u003c');
    const response = new Response(`<!DOCTYPE html>${this.page.outerHTML}`, { headers: { 'Content-Type': 'text/html; charset=utf-8' } });
    try {
      const cache = await caches.open('eddy-live');
      await cache.put('.', response);
      const others = (await cache.keys()).filter(({ url }) => new URL(url).pathname !== location.pathname);
      await Promise.all(others.map((request) => cache.delete(request)));
    } catch {
      // The open page still shows the result.
    }
  }
}
