/**
 * Places in JSON: `$.a.b`, `$.items[0].id`, `$['a name']`, `$.items[*]`. A name that meets a list goes on in
 * each of its items, so that `$.items.id` finds them all.
 */
import { isExactNumber } from "./exact_json.ts";

export { isExactNumber };

/** A name, a list's index, or null for all there is. */
export type Step = string | number | null;
export type JsonPath = readonly Step[];

/** The text is no path; its message says why. */
export class PathError extends Error {
  override name = "PathError";
}

const STEP =
  /\.([^\s.[\]'"()=<>!]+)|\[(?:(\d{1,9})|(\*)|'((?:[^'\\]|\\.)*)'|"((?:[^"\\]|\\.)*)")\]/y;

/** The path that a text begins with, and where it ends. Throws `PathError`. */
export function readPath(text: string): { readonly path: JsonPath; readonly end: number } {
  if (text[0] !== "$") throw new PathError(`"${text}" does not begin with $, such as $.order.id`);
  const path: Step[] = [];
  let end = 1;
  for (;;) {
    STEP.lastIndex = end;
    const step = STEP.exec(text);
    if (step === null) return { path, end };
    end = STEP.lastIndex;
    const [, name, index, all, ...quoted] = step;
    const given = quoted.find((each) => each !== undefined)?.replace(/\\(.)/g, "$1");
    if (given !== undefined) path.push(given);
    else if (index !== undefined) path.push(Number(index));
    else path.push(all !== undefined || name === "*" ? null : name);
  }
}

/** Throws `PathError` where there is more than a path. */
export function parsePath(text: string): JsonPath {
  const { path, end } = readPath(text);
  if (end < text.length) {
    throw new PathError(
      `"${text}" is no path from "${text.slice(end)}" on; see $.items[0]['a name']`,
    );
  }
  return path;
}

/** A JSON object or list; numbers that JavaScript cannot hold are neither (`exact_json.ts`). */
export function isContainer(value: unknown): value is { [name: string]: unknown } {
  return typeof value === "object" && value !== null && !isExactNumber(value);
}

/** Calls `found` for each value at a path, with what it is in, so that it can be replaced. */
export function visitPath(
  holder: { [name: string]: unknown },
  name: string,
  path: JsonPath,
  found: (value: unknown, holder: { [name: string]: unknown }, name: string) => void,
  at = 0,
): void {
  const value = holder[name];
  if (at === path.length) return found(value, holder, name);
  if (!isContainer(value)) return;
  const step = path[at];
  if (step === null || (typeof step === "string" && Array.isArray(value))) {
    const next = step === null ? at + 1 : at;
    for (const each of Object.keys(value)) visitPath(value, each, path, found, next);
  } else if (Object.hasOwn(value, step)) visitPath(value, String(step), path, found, at + 1);
}
