/**
 * Finds all error codes in a response: top-level, and per topic, partition or group, depending on
 * the API version (Kafka's `AbstractResponse.errorCounts`).
 */
import type { Draft, Message, Struct } from "../../protocol/schema/schema.ts";
import { hasVersion, parseVersions } from "../../protocol/schema/versions.ts";

/** The locations of the error codes in a struct. */
interface ErrorLayout {
  readonly hasCode: boolean;
  /** The array fields whose elements contain error codes. */
  readonly arrays: readonly { readonly field: string; readonly layout: ErrorLayout }[];
}

type Body = Readonly<Record<string, unknown>>;

/** Calls `count` for each error code in a response. An omitted code counts as NONE. */
export type CountCodes = (body: Draft<Message>, count: (code: number) => void) => void;

function buildErrorLayout({ fields }: Struct, version: number): ErrorLayout | null {
  let hasCode = false;
  const arrays: ErrorLayout["arrays"][number][] = [];
  for (const [field, { kind, element, versions }] of Object.entries(fields)) {
    if (!hasVersion(parseVersions(versions), version)) continue;
    if (field === "errorCode") hasCode = true;
    if (kind !== "array" || element?.struct === undefined) continue;
    const layout = buildErrorLayout(element.struct, version);
    if (layout !== null) arrays.push({ field, layout });
  }
  return hasCode || arrays.length > 0 ? { hasCode, arrays } : null;
}

function visit(body: Body, { hasCode, arrays }: ErrorLayout, count: (code: number) => void): void {
  if (hasCode) count((body.errorCode as number | undefined) ?? 0);
  for (const { field, layout } of arrays) {
    const elements = body[field] as readonly Body[] | null | undefined;
    if (elements == null) continue;
    for (const element of elements) visit(element, layout, count);
  }
}

/** Returns a function that visits the error codes of responses in one version. */
export function createErrorCodeVisitor(message: Message, version: number): CountCodes {
  const layout = buildErrorLayout(message, version);
  return layout === null ? () => {} : (body, count) => visit(body as Body, layout, count);
}
