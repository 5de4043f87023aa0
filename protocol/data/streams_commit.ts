/**
 * The metadata of the offsets that a task of `takhin/streams` commits. It specifies what the task had
 * written, so that a restore can find a commit that the restored logs cover (ADR 41).
 */
import { parsePlainJson } from "../../lib/text/plain_json.ts";

/** The default of `offset.metadata.max.bytes`. */
const METADATA_CHARACTERS_MAX = 4096;
const CHANGELOGS_MAX = 128;
const TOPIC_KEY_CHARACTERS = 8;

export const NO_STREAM_TIME = -1;

/** A restore gives the topology record a `stateId` with this prefix. */
export const RESTORED_STATE_PREFIX = "restored-";

/** The progress of one input partition in event time (ADR 47). */
export interface OrderCommit {
  /** The highest order time that was processed. */
  readonly time: number;
  /** How far beyond the offset the unstamped records are processed, and then those of each writer. */
  readonly ahead?: readonly number[];
  /** By the `topicKey` of an operator's changelog: its stream time, that record's order time, and its closing time. */
  readonly windows?: Readonly<Record<string, readonly number[]>>;
}

export interface StreamsCommit {
  readonly streamTime: number;
  /** The end of each changelog, by `topicKey`. If `outputs` is set, only empty ones are omitted. */
  readonly changelogs?: Readonly<Record<string, number>>;
  /** By `topicKey` and partition, an offset after all of the task's output so far. Undefined if unknown. */
  readonly outputs?: Readonly<Record<string, readonly number[]>>;
  readonly order?: OrderCommit;
  /** Set by a restore. Earlier commits refer to offsets that may have been assigned again. */
  readonly isRestored?: true;
  /** Set by a restore or a mirror that has no commit to resume from. It describes what is missing. */
  readonly gap?: string;
}

/** A prefix of the topic ID is short, and does not match a later topic with the same name. */
export function topicKey(topicId: string): string {
  return topicId.slice(0, TOPIC_KEY_CHARACTERS);
}

/** Replaces the topic keys that are in `keys`, for a cluster in which the topics have other IDs. */
export function withTopicKeys(
  commit: StreamsCommit,
  keys: ReadonlyMap<string, string>,
): StreamsCommit {
  const rekey = <V>(values?: Readonly<Record<string, V>>) =>
    values &&
    Object.fromEntries(Object.entries(values).map(([key, value]) => [keys.get(key) ?? key, value]));
  const { changelogs, outputs, order } = commit;
  return {
    ...commit,
    changelogs: rekey(changelogs),
    outputs: rekey(outputs),
    order: order && { ...order, windows: rekey(order.windows) },
  };
}

/** Earlier versions of the library depend on the order of the first two fields. */
export function encodeStreamsCommit(
  { streamTime, changelogs = {}, ...rest }: StreamsCommit,
): string {
  const ends = Object.entries(changelogs);
  const commit = {
    streamTime,
    changelogs: ends.length === 0 ? undefined : Object.fromEntries(ends.slice(0, CHANGELOGS_MAX)),
    ...rest,
  };
  const json = JSON.stringify(commit);
  const isComplete = ends.length <= CHANGELOGS_MAX && json.length <= METADATA_CHARACTERS_MAX;
  return isComplete ? json : JSON.stringify({ ...commit, outputs: undefined });
}

/** Returns null for other metadata, such as that of a tool that resets offsets. */
export function decodeStreamsCommit(metadata: string): StreamsCommit | null {
  if (!/^\{"streamTime":(-1|\d{1,16})[,}]/.test(metadata)) return null;
  try {
    const commit: StreamsCommit = parsePlainJson(metadata);
    const areOffsets = (ends: unknown) => Array.isArray(ends) && ends.every(Number.isSafeInteger);
    const lists = [Object.values(commit.changelogs ?? {}), ...Object.values(commit.outputs ?? {})];
    const { time = 0, ahead = [], windows } = commit.order ?? {};
    lists.push([time], ahead, ...Object.values(windows ?? {}));
    return lists.every(areOffsets) && commit.changelogs !== null ? commit : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

export function gapMessage(applicationId: string, gap: string): string {
  return `Application ${applicationId} cannot resume after the restore or failover of its cluster: ${gap}. ` +
    "Call reset() to rebuild its state from the retained input. To continue with the restored " +
    "state, which may lack records or count them twice, run " +
    `"takhin group reset-offsets ${applicationId} --all-topics --shift 0 --execute".`;
}
