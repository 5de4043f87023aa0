/** The topics of an agreement history, and the settings that its seed selects. */
import {
  GROUP_METADATA_TOPIC,
  TRANSACTION_STATE_TOPIC,
} from "../../../../config/internal_topics.ts";

/** Each topic has one partition. This one is not compacted, so it shows every committed record. */
export const EVENTS = "events";
export const TABLE = "table";
export const OFFSETS = GROUP_METADATA_TOPIC;

export const OUTPUT_TOPICS: readonly string[] = [EVENTS, TABLE];
export const WRITTEN_TOPICS: readonly string[] = [...OUTPUT_TOPICS, OFFSETS];
export const TOPICS: readonly string[] = [...WRITTEN_TOPICS, TRANSACTION_STATE_TOPIC];

export const DELETE_RETENTION_MS = 300;
export const TRANSACTION_TIMEOUT_MS = 2500;

/**
 * The topics that each setting fsyncs before an acknowledgment. `oneMachine` is the default
 * configuration on a single machine. With the others, three nodes have a machine each, and a single
 * node has `takhin.acks.fsync.enable=false`.
 */
const FSYNCED_TOPICS = {
  none: [],
  brokerWide: TOPICS,
  transactionState: [TRANSACTION_STATE_TOPIC],
  output: OUTPUT_TOPICS,
  oneMachine: TOPICS,
} satisfies Record<string, readonly string[]>;

export interface Variant {
  readonly nodes: 1 | 3;
  readonly fsync: keyof typeof FSYNCED_TOPICS;
}

export const VARIANTS: readonly Variant[] = (Object.keys(FSYNCED_TOPICS) as Variant["fsync"][])
  .flatMap((fsync) => [{ nodes: 1, fsync }, { nodes: 3, fsync }]);

export function isFsynced({ fsync }: Variant, topic: string): boolean {
  return FSYNCED_TOPICS[fsync].some((each) => each === topic);
}

export function fsyncsAll(variant: Variant): boolean {
  return TOPICS.every((topic) => isFsynced(variant, topic));
}
