/** Known differences in share groups. `../known.ts` lists where they are documented. */
import type { KnownDifference } from "../report.ts";

export const SHARE_DIFFERENCES: readonly KnownDifference[] = [
  {
    label: /^ShareGroupHeartbeat .*(heartbeat validation: .*|joins.*)$/,
    path: /^heartbeatIntervalMs$/,
    reason: "a member that waits for its first partitions gets a shorter heartbeat interval",
  },
  {
    label: /^\w+ \S+ (altering|deleting) offsets: /,
    path: /(group|assignment|member|state)Epoch$/,
    reason: "altering offsets again increases the group epoch, which fences the partition leaders",
  },
  {
    label: /^DescribeShareGroupOffsets .* describing offsets: invalid partitions /,
    path: /^(groups\[0\]\.|$)/,
    reason: "invalid partitions have no offset; Kafka fails the group or never responds",
  },
  {
    label: /^DescribeShareGroupOffsets .* describing offsets: empty group, /,
    path: /^groups\[0\]\.errorCode$/,
    reason: "an empty group id is INVALID_GROUP_ID, not UNKNOWN_SERVER_ERROR",
  },
  {
    label: /^DescribeShareGroupOffsets .*(: offset -2|beyond the end: lag|: deleted records)$/,
    path: /\.lag$/,
    reason: "the lag counts only offsets between the log start offset and the log end offset",
  },
  {
    label: /^DescribeShareGroupOffsets .* stored start: /,
    path: /\.(startOffset|lag)$/,
    reason: "the start offset is stored when it is resolved, not with the first acknowledgement",
  },
  {
    label: /^DescribeShareGroupOffsets .* read_committed, /,
    path: /\.startOffset$/,
    reason: "skipping aborted records is stored, so the stored start offset can be more recent",
  },
  {
    label: /^AlterShareGroupOffsets .*permissions /,
    path: /\.topicId$/,
    reason: "the id of a topic that the client may not describe is omitted",
  },
  {
    label: /^ReadShareGroupState .* merging: without a leader epoch$/,
    path: /^results\[0\]\.partitions\[0\]\./,
    reason: "a read with leader epoch -1 succeeds, because nodes compute the lag with it",
  },
  {
    label: /^ShareFetch .* fetching a missing topic id: (unknown|deleted)$/,
    path: /./,
    reason: "an unknown topic id fails only its partitions, not the request",
  },
  {
    label: /^ShareFetch .* no recent record$/,
    path: /\.errorCode$/,
    reason: "by_duration starts at the end of the log if no record is recent enough",
  },
  {
    label: /^ShareFetch .* uninitialized state: /,
    path: /\.errorMessage$/,
    reason: "a failure to load the share-partition has a message",
  },
  {
    label: /^ShareFetch .* limits \{"maxBytes"/,
    path: /\.records\.partial$/,
    reason: "a ShareFetch response never ends with a partial batch",
  },
  {
    label: /^ShareFetch .*(after opening with a renewal|unknown partition, max records 0)$/,
    path: /^responses(\.length|\[0\])$/,
    reason: "a partition is checked and listed by the first ShareFetch that may acquire records",
  },
  {
    label: /^(ShareFetch|ReadShareGroupStateSummary) .* share\.version 0: /,
    path: /\.(deliveryCount|startOffset|deliveryCompleteCount)$/,
    reason: "disabling share groups releases the acquired records, so that attempt counts",
  },
];
