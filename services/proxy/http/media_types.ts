/** Which form a body has, and which the answer gets (RFC 9110, 12.5.1). */

/** A media type; where clients leave the choice, the one that is offered first is taken. */
export type Offered = readonly string[];

export const JSON_TYPE = "application/json";

interface Wanted {
  readonly type: string;
  readonly quality: number;
}

/** `type/subtype` in small letters, without parameters. */
function bareType(text: string): string {
  return text.split(";", 1)[0].trim().toLowerCase();
}

function qualityOf(range: string): number {
  const found = /;\s*q\s*=\s*([\d.]+)/i.exec(range);
  return found === null ? 1 : Number(found[1]);
}

function matches(range: string, type: string): boolean {
  if (range === "*/*" || range === "*") return true;
  return range.endsWith("/*") ? type.startsWith(range.slice(0, -1)) : range === type;
}

/** How exactly a range names a type. */
function precision(range: string): number {
  return range.endsWith("*") ? (range.startsWith("*") ? 0 : 1) : 2;
}

/**
 * The form for an answer, of those that are offered: what is asked for by its name comes before what only
 * fits. Null where nothing fits.
 */
export function answerType(accept: string | null, offered: Offered): string | null {
  if (accept === null || accept.trim() === "") return offered[0];
  const wanted: Wanted[] = accept.split(",")
    .map((range) => ({ type: bareType(range), quality: qualityOf(range) }))
    .filter(({ type, quality }) => type !== "" && quality > 0)
    .sort((a, b) => precision(b.type) - precision(a.type) || b.quality - a.quality);
  for (const { type: range } of wanted) {
    const found = offered.find((type) => matches(range, type));
    if (found !== undefined) return found;
  }
  return null;
}

/** The form that a body has, of those that are understood. Null for another one. */
export function bodyType(contentType: string | null, understood: Offered): string | null {
  if (contentType === null) return understood[0];
  const type = bareType(contentType);
  return understood.includes(type) ? type : null;
}

/** The `charset` of a body, in small letters, if it is told. */
export function charsetOf(contentType: string | null): string | null {
  return /;\s*charset\s*=\s*"?([^\s;"]+)/i.exec(contentType ?? "")?.[1].toLowerCase() ?? null;
}
