/** Encodes the path and the query of a request in the one form that signatures accept. */

/** Percent-encodes all but the unreserved characters of RFC 3986. */
export function uriEncode(text: string): string {
  return encodeURIComponent(text)
    .replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
}

/** Returns the path of an object, which starts with a slash. */
export function objectPath(key: string): string {
  return `/${key.split("/").map(uriEncode).join("/")}`;
}

/** Unlike `URLSearchParams`, it never encodes a space as `+`. */
export function queryString(query: Readonly<Record<string, string>>): string {
  return Object.entries(query).map((pair) => pair.map(uriEncode).join("=")).join("&");
}
