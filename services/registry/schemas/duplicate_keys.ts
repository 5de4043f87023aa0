/** Rejects duplicate keys in JSON text, of which parsers silently keep only the last. */
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import { SchemaDataError } from "./parsed_schema.ts";

/** `json` must be valid JSON, but may have comments, as Avro allows. Throws `SchemaDataError`. */
export function rejectDuplicateKeys(json: string): void {
  const objects: Set<string>[] = [];
  let literal = "";
  for (let at = 0; at < json.length; at++) {
    switch (json[at]) {
      case "{":
        objects.push(new Set());
        break;
      case "}":
        objects.pop();
        break;
      case '"':
        literal = json.slice(at, closingQuote(json, at) + 1);
        at += literal.length - 1;
        break;
      case "/":
        at = commentEnd(json, at);
        break;
      case ":":
        addKey(objects.at(-1)!, literal);
    }
  }
}

function addKey(keys: Set<string>, literal: string): void {
  const key: string = literal.includes("\\") ? parsePlainJson(literal) : literal.slice(1, -1);
  if (keys.has(key)) {
    throw new SchemaDataError(`The data has the duplicate key ${JSON.stringify(key)}. Remove one`);
  }
  keys.add(key);
}

/** A regular expression would overflow its stack on a string with millions of escapes. */
function closingQuote(json: string, start: number): number {
  let at = start + 1;
  while (at < json.length && json[at] !== '"') at += json[at] === "\\" ? 2 : 1;
  return at;
}

/** The index of the comment's last character. */
function commentEnd(json: string, start: number): number {
  const terminator = json[start + 1] === "*" ? "*/" : "\n";
  const at = json.indexOf(terminator, start + 2);
  return at < 0 ? json.length : at + terminator.length - 1;
}
