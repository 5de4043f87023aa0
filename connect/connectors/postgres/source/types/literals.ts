/** Parses the text of arrays and `hstore`. */
import { DataError } from "../../../../data/errors.ts";

/** Reads the quoted string at `start`, and returns it with the position after its closing quote. */
function readQuoted(text: string, start: number): [string, number] {
  let end = start + 1;
  let hasEscapes = false;
  for (; end < text.length && text[end] !== '"'; end++) {
    if (text[end] !== "\\") continue;
    hasEscapes = true;
    end++;
  }
  const content = text.slice(start + 1, end);
  return [hasEscapes ? content.replace(/\\(.)/gs, "$1") : content, end + 1];
}

/** Ignores the bounds. Throws `DataError` for more than one dimension, which a schema cannot describe. */
export function parseArray(text: string, delimiter: string): (string | null)[] {
  const items: (string | null)[] = [];
  const last = text.length - 1;
  let at = text.indexOf("{") + 1;
  if (text[at] === "{") throw new DataError("the array has more than one dimension");
  for (; at < last; at++) {
    let item: string | null;
    if (text[at] === '"') {
      [item, at] = readQuoted(text, at);
    } else {
      const next = text.indexOf(delimiter, at);
      const end = next < 0 ? last : next;
      item = text.slice(at, end);
      if (item === "NULL") item = null;
      at = end;
    }
    items.push(item);
  }
  return items;
}

/** Parses `"key"=>"value", "other"=>NULL`. */
export function parseHstore(text: string): Map<string, string | null> {
  const entries = new Map<string, string | null>();
  for (let at = 0; at < text.length;) {
    const [key, arrow] = readQuoted(text, at);
    const start = arrow + "=>".length;
    const [value, end] = text[start] === '"'
      ? readQuoted(text, start)
      : [null, start + "NULL".length];
    entries.set(key, value);
    at = end + ", ".length;
  }
  return entries;
}
