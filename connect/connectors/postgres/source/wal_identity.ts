/** The fields of an offset that identify the WAL in which its LSN is a position. */
import type { JsonObject } from "../../../data/record.ts";

export interface WalIdentity {
  readonly systemId: string;
  readonly timeline: number;
  /** No transaction before the offset has a later commit time. It is Unix time, or 0 if unknown. */
  readMicros: bigint;
}

export function identityFields(identity: WalIdentity | null, lsn: bigint): JsonObject {
  if (identity === null) return {};
  const { systemId, timeline, readMicros } = identity;
  return {
    system_id: systemId,
    timeline,
    read_usec: String(readMicros),
    identity_lsn: String(lsn),
  };
}

/** Returns null if the offset has no identity, or if an operator has changed its LSN. */
export function parseIdentity(offset: JsonObject): WalIdentity | null {
  const { system_id: systemId, timeline, read_usec: micros } = offset;
  if (offset.identity_lsn !== String(offset.lsn)) return null;
  if (typeof systemId !== "string" || typeof timeline !== "number") return null;
  const readMicros = typeof micros === "string" && /^\d+$/.test(micros) ? BigInt(micros) : 0n;
  return { systemId, timeline, readMicros };
}

/** Records a gap whose evidence disappears as the server writes more WAL. */
export function withGap(offset: JsonObject, cause: string): JsonObject {
  return { ...offset, gap: cause, gap_lsn: String(offset.lsn) };
}

/** Returns the cause of a recorded gap, unless an operator has changed the LSN since. */
export function storedGap({ gap, gap_lsn, lsn }: JsonObject): string | null {
  return typeof gap === "string" && gap_lsn === String(lsn) ? gap : null;
}
