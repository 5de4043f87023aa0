/** Looks up the IDs and partition counts that reveal new, re-created and expanded topics. */
import { errorMessage, isRetriable } from "../../protocol/errors.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";

export const METADATA_REFRESH_MS = 5_000;

export interface TopicLayout {
  readonly topicId: string;
  readonly partitionCount: number;
}

export type TopicLayouts = ReadonlyMap<string, TopicLayout>;

/** Bypasses the cache and omits missing topics. `onDenied` applies to errors that are not retriable. */
export async function topicLayouts(
  cluster: ClusterClient,
  names: readonly string[],
  onDenied: "throw" | "omit",
): Promise<TopicLayouts> {
  const layouts = new Map<string, TopicLayout>();
  for (const { name, errorCode, topicId, partitions } of (await cluster.metadata(names)).topics) {
    if (errorCode === 0) layouts.set(name!, { topicId, partitionCount: partitions.length });
    else if (onDenied === "throw" && !isRetriable(errorCode)) {
      requireNoError(errorCode, `topic ${name}: ${errorMessage(errorCode)}`);
    }
  }
  return layouts;
}

/** Whether `now` has a partition that `before` lacks. Fewer partitions only indicate stale metadata. */
export function hasNewPartitions(before: TopicLayout | undefined, now: TopicLayout): boolean {
  return before?.topicId !== now.topicId || before.partitionCount < now.partitionCount;
}
