/**
 * JSON paths: `$.a.b`, `$.items[0].id`, `$['a name']`, `$.items[*]`. A name applied to an array
 * applies to each element, so `$.items.id` matches every ID.
 */
import { isExactNumber } from "./exact_json.ts";

export { isExactNumber };

/** A member name, an array index, or null for a wildcard. */
export type Step = string | number | null;
export type JsonPath = readonly Step[];

/** A path has invalid syntax. */
export class PathError extends Error {
  override name = "PathError";
}

const STEP =
  /\.([^\s.[\]'"()=<>!]+)|\[(?:(\d{1,9})|(\*)|'((?:[^'\\]|\\.)*)'|"((?:[^"\\]|\\.)*)")\]/y;

/**
 * Parses the path at the start of `text`, and returns it with its end offset. Throws `PathError`.
 */
export function readPath(text: string): { readonly path: JsonPath; readonly end: number } {
  if (text[0] !== "$") throw new PathError(`"${text}" must start with $, as in $.order.id`);
  const path: Step[] = [];
  let end = 1;
  for (;;) {
    STEP.lastIndex = end;
    const step = STEP.exec(text);
    if (step === null) return { path, end };
    end = STEP.lastIndex;
    const [, name, index, wildcard, ...quoted] = step;
    const quotedName = quoted.find((each) => each !== undefined)?.replace(/\\(.)/g, "$1");
    if (quotedName !== undefined) path.push(quotedName);
    else if (index !== undefined) path.push(Number(index));
    else path.push(wildcard !== undefined || name === "*" ? null : name);
  }
}

/** Parses a path. Throws `PathError` if it is invalid or followed by other text. */
export function parsePath(text: string): JsonPath {
  const { path, end } = readPath(text);
  if (end < text.length) {
    throw new PathError(
      `"${text}" is not a valid path at "${text.slice(end)}"; example: $.items[0]['a name']`,
    );
  }
  return path;
}

/** Whether a value is a JSON object or array. Preserved numbers (`exact_json.ts`) are neither. */
export function isContainer(value: unknown): value is { [name: string]: unknown } {
  return typeof value === "object" && value !== null && !isExactNumber(value);
}
