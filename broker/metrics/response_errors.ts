/**
 * Finds the error codes in an answer, wherever its API has them in that version: of the whole answer, of
 * topics, partitions, groups (`AbstractResponse.errorCounts` in Kafka).
 */
import type { Draft, Message, Struct } from "../../protocol/schema/schema.ts";
import { hasVersion, parseVersions } from "../../protocol/schema/versions.ts";

/** The places of error codes in a struct. */
interface Places {
  readonly hasCode: boolean;
  /** Fields with arrays of structs that have codes. */
  readonly arrays: readonly { readonly field: string; readonly places: Places }[];
}

type Body = Readonly<Record<string, unknown>>;

/** Calls `count` for each code in an answer; one that was left out is NONE. */
export type CountCodes = (body: Draft<Message>, count: (code: number) => void) => void;

function placesIn({ fields }: Struct, version: number): Places | null {
  let hasCode = false;
  const arrays: Places["arrays"][number][] = [];
  for (const [field, { kind, element, versions }] of Object.entries(fields)) {
    if (!hasVersion(parseVersions(versions), version)) continue;
    if (field === "errorCode") hasCode = true;
    if (kind !== "array" || element?.struct === undefined) continue;
    const places = placesIn(element.struct, version);
    if (places !== null) arrays.push({ field, places });
  }
  return hasCode || arrays.length > 0 ? { hasCode, arrays } : null;
}

function visit(body: Body, { hasCode, arrays }: Places, count: (code: number) => void): void {
  if (hasCode) count((body.errorCode as number | undefined) ?? 0);
  for (const { field, places } of arrays) {
    const elements = body[field] as readonly Body[] | null | undefined;
    if (elements == null) continue;
    for (const element of elements) visit(element, places, count);
  }
}

/** How the codes in answers of one version are found. */
export function codesOf(message: Message, version: number): CountCodes {
  const places = placesIn(message, version);
  return places === null ? () => {} : (body, count) => visit(body as Body, places, count);
}
