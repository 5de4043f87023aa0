/**
 * Version ranges in the notation of Kafka's message definitions: `"3"`, `"0-4"`, `"3+"`, `"none"`.
 */

/** A version range in Kafka's notation; `"none"` is the empty range (a removed message). */
export type VersionRange = `${number}` | `${number}-${number}` | `${number}+` | "none";

/** Inclusive bounds; an empty range has `min > max`. */
export interface Versions {
  readonly min: number;
  readonly max: number;
}

/** The largest version number (int16), which is the upper bound of a `+` range. */
export const MAX_VERSION = 32767;

export const NO_VERSIONS: Versions = { min: 0, max: -1 };

const parsed = new Map<string, Versions>();

/** Parses a version range. Throws a `SyntaxError` that quotes the input if it is invalid. */
export function parseVersions(text: VersionRange): Versions {
  const cached = parsed.get(text);
  if (cached !== undefined) return cached;
  const versions = parse(text);
  parsed.set(text, versions);
  return versions;
}

function parse(text: string): Versions {
  if (text === "none") return NO_VERSIONS;
  const match = /^(\d+)(?:(\+)|-(\d+))?$/.exec(text);
  if (match === null) throw new SyntaxError(`Cannot parse version range "${text}"`);
  const min = Number(match[1]);
  if (match[2] !== undefined) return { min, max: MAX_VERSION };
  const max = match[3] === undefined ? min : Number(match[3]);
  if (max < min) {
    throw new SyntaxError(
      `Cannot parse version range "${text}": the maximum is less than the minimum`,
    );
  }
  return { min, max };
}

export function hasVersion(range: Versions, version: number): boolean {
  return version >= range.min && version <= range.max;
}
