// Decodes the compressed data that is embedded in a page.

/**
 * Returns the text in an element whose content is gzipped and base64-encoded.
 * @param {string} id
 */
export async function unpack(id) {
  const binary = atob((document.getElementById(id)?.textContent ?? '').trim());
  const bytes = Uint8Array.from(binary, (character) => character.charCodeAt(0));
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'));
  return new Response(stream).text();
}

/**
 * Decodes a delta-encoded list.
 * @param {number[]} differences
 */
export function sums(differences) {
  let value = 0;
  return Float64Array.from(differences, (difference) => (value += difference));
}
