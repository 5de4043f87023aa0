/** The state and reports of a healthy mirror with one partition, which tests override. */
import type { MirrorTopic } from "../../../config/mirror/model.ts";
import type {
  MirrorPartitionReport,
  MirrorReport,
  MirrorSourceReport,
} from "../../../protocol/mirror_report.ts";

export function mirrorTopic(fields: Partial<MirrorTopic>): MirrorTopic {
  return {
    state: "mirroring",
    revision: 1,
    sourceClusterId: "source",
    sourceTopicId: null,
    baseEpoch: 0,
    reason: null,
    unverified: null,
    skipped: null,
    caughtUpAtMs: null,
    isForced: false,
    hasFinalMetadata: false,
    promotionOffsets: null,
    ...fields,
  };
}

export function partitionReport(fields: Partial<MirrorPartitionReport>): MirrorPartitionReport {
  return {
    partition: 0,
    leaderEpoch: 0,
    logEndOffset: 10,
    highWatermark: 10,
    lastStableOffset: 10,
    sourceEndOffset: 10,
    sourceAgeMs: 0,
    isCompared: true,
    problem: null,
    abortedTransactions: 0,
    ...fields,
  };
}

export function sourceReport(fields: Partial<MirrorSourceReport>): MirrorSourceReport {
  return {
    checkAgeMs: 0,
    problem: null,
    listingAgeMs: 0,
    localPartitions: 1,
    missing: [],
    writtenAfterPromotion: [],
    ...fields,
  };
}

export function mirrorReport(fields: Partial<MirrorReport>): MirrorReport {
  return {
    metadataOffset: 2,
    topics: [],
    bytesPerSecond: 0,
    offsetsPerSecond: 0,
    groups: null,
    source: sourceReport({}),
    ...fields,
  };
}
