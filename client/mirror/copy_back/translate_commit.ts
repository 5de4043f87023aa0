/** Translates a committed offset, and the positions that `takhin/streams` stores relative to it (ADR 47). */
import { decodeStreamsCommit, encodeStreamsCommit } from "../../../protocol/data/streams_commit.ts";
import type { OffsetAndMetadata } from "../../admin/group_offsets.ts";

type Commit = Pick<OffsetAndMetadata, "offset" | "metadata">;

/** Returns the local offsets that `translateCommit` needs. */
export function offsetsOf({ offset, metadata = "" }: Commit): number[] {
  const ahead = decodeStreamsCommit(metadata)?.order?.ahead ?? [];
  return [offset, ...ahead.map((distance) => offset + distance)];
}

export function translateCommit(
  { offset, metadata }: Commit,
  translated: ReadonlyMap<number, number>,
  sourceOffset = translated.get(offset)!,
): { sourceOffset: number; metadata?: string } {
  const commit = decodeStreamsCommit(metadata ?? "");
  if (commit?.order?.ahead === undefined) return { sourceOffset, metadata };
  const ahead = commit.order.ahead.map((by) => translated.get(offset + by)! - sourceOffset);
  const order = { ...commit.order, ahead };
  return { sourceOffset, metadata: encodeStreamsCommit({ ...commit, order }) };
}
