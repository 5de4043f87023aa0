/** Consumer lag by group, summed over its topics. */
import type { TopicImage } from "../../../host.ts";
import { ascending } from "../../../../client/availability.ts";
import type { Scheduler } from "../../../../lib/async/scheduler.ts";
import type { Steps } from "../../../../lib/async/steps.ts";
import type { TopicPartitions } from "../../api/groups.ts";
import type { CommittedTopic, TopicConsumers } from "./group_offsets.ts";
import { type LagClock, secondsSince, topicLag } from "./lag.ts";
import { lowerBound } from "../partial.ts";
import type { Position } from "./record_times.ts";
import { missingPartitions } from "./sink_groups.ts";
import { type TopicOffsets, unknownOffsets } from "../topics/topic_offsets.ts";

interface GroupLag {
  readonly lag: number;
  readonly unconsumed: readonly Position[];
  readonly unavailable: TopicPartitions[];
  readonly isComplete: boolean;
}

export function lagOf(
  committed: readonly CommittedTopic[],
  topics: ReadonlyMap<string, TopicImage>,
  offsets: ReadonlyMap<string, TopicOffsets>,
): GroupLag {
  let lag = 0;
  let isComplete = true;
  const unconsumed: Position[] = [];
  const unavailable: TopicPartitions[] = [];
  for (const each of committed) {
    const topic = topics.get(each.topic);
    if (topic === undefined) continue;
    const inTopic = topicLag(each, topic, offsets.get(each.topic) ?? unknownOffsets(topic));
    if (inTopic.unavailable.length > 0) {
      unavailable.push({ topic: topic.name, partitions: ascending(inTopic.unavailable) });
    }
    lag += inTopic.lag;
    isComplete &&= inTopic.isComplete;
    unconsumed.push(...inTopic.unconsumed);
  }
  return { lag, unconsumed, unavailable, isComplete };
}

/** The partitions of the group's topics that may have records, but in which its position is unknown. */
export function uncommittedPartitions(
  committed: readonly CommittedTopic[],
  topics: ReadonlyMap<string, TopicImage>,
  offsets: ReadonlyMap<string, TopicOffsets>,
): TopicPartitions[] {
  return committed.flatMap(({ topic: name, partitions: all, share }) => {
    const topic = topics.get(name);
    if (topic === undefined) return [];
    const { beginnings, ends } = offsets.get(name) ?? unknownOffsets(topic);
    const partitions = missingPartitions(
      topic,
      share ? all.filter((_, i) => !share[i].isUnread) : all,
    )
      .filter((partition) => ends[partition] === null || ends[partition] !== beginnings[partition]);
    return partitions.length === 0 ? [] : [{ topic: name, partitions }];
  });
}

/** Both are a `lowerBound`. */
interface ReportedLag {
  readonly lag: number | null;
  readonly seconds: number | null;
}

export interface GroupLags {
  readonly byGroup: ReadonlyMap<string, ReportedLag>;
  readonly isComplete: boolean;
}

/** The cached cluster state from which lag is computed. */
export interface LagSources extends LagClock {
  readonly consumers: { get(): Promise<TopicConsumers> };
  readonly offsets: { get(): Promise<ReadonlyMap<string, TopicOffsets>> };
}

/** Computes the lag of all groups. */
export async function groupLags(
  serviceHost: { readonly scheduler: Scheduler; readonly topics: ReadonlyMap<string, TopicImage> },
  state: LagSources,
): Promise<GroupLags> {
  const [{ byGroup, unavailableCoordinators }, offsets] = await Promise.all([
    state.consumers.get(),
    state.offsets.get(),
  ]);
  const { scheduler } = serviceHost;
  const lags = await scheduler.run(lagsOf(byGroup, serviceHost.topics, offsets));
  await state.times.load([...lags.values()].flatMap(({ unconsumed }) => unconsumed));
  return {
    byGroup: await scheduler.run(secondsOf(state, lags)),
    isComplete: unavailableCoordinators.length === 0 &&
      lags.values().every(({ unavailable }) => unavailable.length === 0),
  };
}

function* secondsOf(
  state: LagClock,
  lags: ReadonlyMap<string, GroupLag>,
): Steps<Map<string, ReportedLag>> {
  const found = new Map<string, ReportedLag>();
  for (const [groupId, { lag, unconsumed, isComplete }] of lags) {
    yield;
    found.set(groupId, {
      lag: lowerBound(lag, isComplete),
      seconds: lowerBound(secondsSince(state, unconsumed), isComplete),
    });
  }
  return found;
}

function* lagsOf(
  byGroup: ReadonlyMap<string, readonly CommittedTopic[]>,
  topics: ReadonlyMap<string, TopicImage>,
  offsets: ReadonlyMap<string, TopicOffsets>,
): Steps<Map<string, GroupLag>> {
  const lags = new Map<string, GroupLag>();
  for (const [groupId, committed] of byGroup) {
    yield;
    lags.set(groupId, lagOf(committed, topics, offsets));
  }
  return lags;
}
