/** Which content types the registry takes and answers (RFC 9110, 12.5.1). */

/** What it answers, the best first. */
const TYPES = [
  "application/vnd.schemaregistry.v1+json",
  "application/vnd.schemaregistry+json",
  "application/json",
] as const;

export const DEFAULT_TYPE = TYPES[0];

/** Sent by clients that say nothing better. */
const GENERIC = "application/octet-stream";

interface Range {
  readonly type: string;
  readonly quality: number;
}

function parseRanges(accept: string): Range[] {
  return accept.split(",").map((part) => {
    const [type, ...parameters] = part.split(";").map((each) => each.trim().toLowerCase());
    const quality = parameters.find((each) => each.startsWith("q="));
    return { type, quality: quality === undefined ? 1 : Number(quality.slice(2)) || 0 };
  });
}

/** How much a client wants a type, by the narrowest range that has it. */
function qualityOf(type: string, ranges: readonly Range[]): number {
  for (const name of [type, "application/*", "*/*"]) {
    const range = ranges.find((each) => each.type === name);
    if (range !== undefined) return range.quality;
  }
  return 0;
}

/** The type of an answer, or null where a client takes none of them. */
export function answerType(accept: string | null): string | null {
  if (accept === null || accept.trim() === "") return DEFAULT_TYPE;
  const ranges = parseRanges(accept);
  let best: string | null = null;
  let quality = 0;
  for (const type of TYPES) {
    const wanted = qualityOf(type, ranges);
    if (wanted > quality) [best, quality] = [type, wanted];
  }
  return best;
}

export function isTaken(contentType: string | null): boolean {
  if (contentType === null) return true;
  const type = contentType.split(";")[0].trim().toLowerCase();
  return type === GENERIC || (TYPES as readonly string[]).includes(type);
}
