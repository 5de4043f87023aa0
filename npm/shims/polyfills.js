/**
 * The static methods that Node.js 20 lacks. The build substitutes them in the client libraries, so that the
 * application's globals stay unchanged. That does not work for instance methods, which the libraries must avoid.
 */

function withResolvers() {
  const parts = {};
  parts.promise = new Promise((resolve, reject) => Object.assign(parts, { resolve, reject }));
  return parts;
}

function groupBy(items, keyOf) {
  const groups = new Map();
  let index = 0;
  for (const item of items) {
    const key = keyOf(item, index++);
    if (groups.has(key)) groups.get(key).push(item);
    else groups.set(key, [item]);
  }
  return groups;
}

/** Supports only the default alphabet. `atob` rejects invalid input, which `Buffer` would ignore. */
function fromBase64(text, options) {
  if (options !== undefined) return globalThis.Uint8Array.fromBase64(text, options);
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

export {
  fromBase64 as "Uint8Array.fromBase64",
  groupBy as "Map.groupBy",
  withResolvers as "Promise.withResolvers",
};
