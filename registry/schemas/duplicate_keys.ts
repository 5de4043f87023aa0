/** Rejects duplicate keys in JSON text, of which parsers silently keep only the last. */
import { SchemaDataError } from "./parsed_schema.ts";

/** A string with the colon that makes it a key, or a brace. */
const TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g;

/** `json` must be valid JSON. Throws `SchemaDataError`. */
export function rejectDuplicateKeys(json: string): void {
  const objects: Set<string>[] = [];
  for (const [token, literal, colon] of json.matchAll(TOKEN)) {
    if (token === "{") objects.push(new Set());
    else if (token === "}") objects.pop();
    else if (colon !== undefined) {
      const key: string = literal.includes("\\") ? JSON.parse(literal) : literal.slice(1, -1);
      const keys = objects.at(-1)!;
      if (keys.has(key)) {
        throw new SchemaDataError(
          `The data has the duplicate key ${JSON.stringify(key)}. Remove one.`,
        );
      }
      keys.add(key);
    }
  }
}
