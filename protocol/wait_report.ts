/**
 * Takhin's extension of AlterPartition, with which a broker reports how long its writes wait, and
 * learns which broker the controller considers slow (ADR 69).
 *
 * The request has one topic with a reserved ID, whose partition indexes are the brokers that the
 * sender cannot reach. Everything else is in a tagged field, which Kafka and older versions skip.
 */
import { decodeBytes, encodeBytes } from "./codec/codec.ts";
import type {
  AlterPartitionRequest,
  AlterPartitionResponse,
} from "./messages/56_alter_partition.ts";
import {
  array,
  bool,
  type Decoded,
  type Draft,
  int32,
  int64,
  list,
  message,
  type RawTaggedField,
  string,
  struct,
  uuid,
} from "./schema/schema.ts";

/** Kafka's controller responds to it with UNKNOWN_TOPIC_ID. */
const REPORT_TOPIC_ID = "takhinUnreachableNodeA";

/** Kafka assigns its tags from 0. */
const REPORT_TAG = 15_907;
const RESPONSE_TAG = 15_903;

const VERSIONS = { versions: "0", flexible: "0+" } as const;

const PartitionInEpoch = struct("PartitionInEpoch", {
  topicId: uuid("0+"),
  index: int32("0+"),
  leaderEpoch: int32("0+"),
});

const ReportData = message("WaitReportData", VERSIONS, {
  waits: array(
    "0+",
    struct("Wait", {
      /** The follower for which writes waited, or the sender if they waited for its own flush. */
      brokerId: int32("0+"),
      /** The longest wait since the previous report. */
      currentMs: int32("0+"),
      /** The longest wait in the last few seconds. */
      longestMs: int32("0+"),
      /** Whether replication paused since the previous report, instead of progressing steadily. */
      hasStalled: bool("0+"),
    }),
  ),
  /** The leaders whose responses to the sender's fetches were recently overdue. */
  slowLeaders: array(
    "0+",
    struct("SlowLeader", {
      brokerId: int32("0+"),
      /** Whether a response is still long overdue. */
      isSilent: bool("0+"),
    }),
  ),
  /** Partitions with delayed writes, which the sender believes it leads. */
  delayedPartitions: array("0+", PartitionInEpoch),
  /**
   * Partitions that are being written, and in which an election would lose no acknowledged record. The
   * sender leads them, or follows them from a silent leader.
   */
  movablePartitions: array("0+", PartitionInEpoch),
});

const ResponseData = message("WaitResponseData", VERSIONS, {
  /** At most one. */
  slowBrokers: array(
    "0+",
    struct("SlowBroker", {
      id: int32("0+"),
      /** A clause for operators. */
      why: string("0+"),
      durationMs: int64("0+"),
      /** Whether it cannot reach another broker, or another cannot reach it. */
      hasBrokenLink: bool("0+"),
      /** Whether leaders remove it from the ISRs in which it delays writes. */
      isDemoted: bool("0+"),
      /** Whether a change of leader has been committed because of this decision. */
      hasLostLeadership: bool("0+"),
    }),
  ),
  /** The committed leader and epoch of those delayed partitions that have a later epoch. */
  newLeaders: array(
    "0+",
    struct("NewLeader", {
      topicId: uuid("0+"),
      index: int32("0+"),
      leaderId: int32("0+"),
      leaderEpoch: int32("0+"),
    }),
  ),
  /** The unresponsive brokers that are not fenced yet, and for which no request should wait. */
  bypassedIds: list("0+", int32, { tag: 0, tagged: "0+" }),
});

type Plain<T> = Readonly<Omit<T, "unknownTaggedFields">>;

export type Wait = Plain<Decoded<typeof ReportData>["waits"][number]>;
export type SlowLeader = Plain<Decoded<typeof ReportData>["slowLeaders"][number]>;
export type ReportedPartition = Plain<Decoded<typeof ReportData>["delayedPartitions"][number]>;
export type SlowBroker = Plain<Decoded<typeof ResponseData>["slowBrokers"][number]>;
export type NewLeader = Plain<Decoded<typeof ResponseData>["newLeaders"][number]>;

export interface WaitReport {
  readonly unreachable: readonly number[];
  readonly waits: readonly Wait[];
  readonly slowLeaders: readonly SlowLeader[];
  readonly delayedPartitions: readonly ReportedPartition[];
  readonly movablePartitions: readonly ReportedPartition[];
}

export interface WaitResponse {
  readonly slowBroker: SlowBroker | null;
  readonly newLeaders: readonly NewLeader[];
  readonly bypassedIds: readonly number[];
}

/** A broker of the previous release does not say which partitions are safe to move. */
const NO_MEASUREMENTS = {
  waits: [],
  slowLeaders: [],
  delayedPartitions: [],
  movablePartitions: [],
} as const;

interface Tagged {
  readonly unknownTaggedFields?: readonly RawTaggedField[];
}

function taggedData({ unknownTaggedFields }: Tagged, tag: number): Uint8Array | undefined {
  return unknownTaggedFields?.find((field) => field.tag === tag)?.data;
}

/** Returns the request without the sender's ID and epoch. */
export function encodeWaitReport(report: WaitReport): Draft<typeof AlterPartitionRequest> {
  const partitions = report.unreachable.map((partitionIndex) => ({ partitionIndex }));
  return {
    topics: [{ topicId: REPORT_TOPIC_ID, partitions }],
    unknownTaggedFields: [{ tag: REPORT_TAG, data: encodeBytes(ReportData, 0, report) }],
  };
}

/** Returns null for an ordinary AlterPartition request. Throws `DecodeError`. */
export function decodeWaitReport(request: AlterPartitionRequest): WaitReport | null {
  const [topic] = request.topics;
  if (topic?.topicId !== REPORT_TOPIC_ID) return null;
  const unreachable = topic.partitions.map(({ partitionIndex }) => partitionIndex);
  const data = taggedData(request, REPORT_TAG);
  const measurements = data === undefined ? NO_MEASUREMENTS : decodeBytes(ReportData, 0, data);
  return { ...measurements, unreachable };
}

export function encodeWaitResponse(
  { slowBroker, ...others }: WaitResponse,
): AlterPartitionResponse {
  const slowBrokers = slowBroker === null ? [] : [slowBroker];
  const data = encodeBytes(ResponseData, 0, { slowBrokers, ...others });
  return { unknownTaggedFields: [{ tag: RESPONSE_TAG, data }] };
}

/** Returns null if the controller does not support the extension. Throws `DecodeError`. */
export function decodeWaitResponse(response: Tagged): WaitResponse | null {
  const data = taggedData(response, RESPONSE_TAG);
  if (data === undefined) return null;
  const { slowBrokers, newLeaders, bypassedIds } = decodeBytes(ResponseData, 0, data);
  return { slowBroker: slowBrokers.at(0) ?? null, newLeaders, bypassedIds };
}
