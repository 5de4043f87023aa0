/** Content negotiation (RFC 9110, 12.5.1): the one place that imports `negotiator`. */
// @ts-types="./negotiator_types.d.ts"
import Negotiator from "negotiator";

export const JSON_TYPE = "application/json";

/**
 * How a service chooses among several acceptable types.
 * - `server`: by the client's weights. If the client sends none, the first offered type wins.
 * - `named`: a type that the client names beats a wildcard match, whatever their weights.
 */
export type Preference = "server" | "named";

/** Clients add parameters such as `charset`, which would otherwise match no offered type. */
const PARAMETER_EXCEPT_WEIGHT = /;(?!\s*q\s*=)[^;,]*/gi;

/** Java's `HttpURLConnection` sends `*` as a media range. */
const BARE_WILDCARD = /(?<=^|,)\s*\*(?=\s*(?:[;,]|$))/g;

/** Returns the response's media type, or null if none is acceptable. `q=0` rules a type out. */
export function responseType(
  accept: string | null,
  offered: readonly string[],
  preference: Preference,
): string | null {
  if (accept === null || accept.trim() === "") return offered[0];
  const ranges = accept.toLowerCase()
    .replace(PARAMETER_EXCEPT_WEIGHT, "")
    .replace(BARE_WILDCARD, "*/*");
  const negotiator = new Negotiator({ headers: { accept: ranges } });
  const acceptable = negotiator.mediaTypes(offered);
  if (acceptable.length === 0) return null;
  if (preference === "named") {
    return negotiator.mediaTypes().find((range) => acceptable.includes(range)) ?? acceptable[0];
  }
  const hasWeights = ranges.includes(";");
  return hasWeights ? acceptable[0] : offered.find((type) => acceptable.includes(type))!;
}

/** Returns the request body's media type (default: the first), or null if it is not supported. */
export function requestType(
  contentType: string | null,
  supported: readonly string[],
): string | null {
  if (contentType === null) return supported[0];
  const type = contentType.split(";", 1)[0].trim().toLowerCase();
  return supported.includes(type) ? type : null;
}
