// The service worker of the live page. Eddy exits when the run ends, so a reload then gets the page that
// `offline.js` has stored.

addEventListener('fetch', (event) => {
  const fetching = /** @type {Event & { request: Request, respondWith: (response: Promise<Response>) => void }} */ (event);
  const { request } = fetching;
  if (request.mode !== 'navigate') return;
  fetching.respondWith(caches.match(request, { ignoreSearch: true }).then((stored) => stored ?? fetch(request)));
});
