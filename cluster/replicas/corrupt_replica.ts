/**
 * A replica whose log cannot be opened because its files are corrupt. It stays offline and untouched
 * until another replica leads the partition, and is then replicated again (ADR 6).
 */
import { MalformedFileError } from "../../storage/text_formats.ts";
import { CorruptLogError, RepairedLogError } from "../../storage/recovery/corruption.ts";
import { NO_LEADER, type PartitionImage } from "../image/metadata_image.ts";
import type { EpochEnd } from "./partition_reading.ts";
import type { ComparedReplica } from "../replication/log_comparison.ts";

/**
 * Used if the log end is unknown. It compares higher than any other, so no other log is assumed to
 * contain this one.
 */
const UNKNOWN_END: EpochEnd = { epoch: 2 ** 31 - 1, endOffset: Infinity };

export function isCorruption(error: unknown): boolean {
  return [CorruptLogError, RepairedLogError, MalformedFileError].some((kind) =>
    error instanceof kind
  );
}

export class CorruptReplica implements ComparedReplica {
  readonly log = null;

  /** @param logEnd The end of the last valid batch. */
  constructor(
    readonly topic: string,
    readonly topicId: string,
    readonly index: number,
    public image: PartitionImage,
    readonly logEnd: EpochEnd = UNKNOWN_END,
  ) {}

  isLedByOther(nodeId: number): boolean {
    const { leader } = this.image;
    return leader !== NO_LEADER && leader !== nodeId;
  }
}
