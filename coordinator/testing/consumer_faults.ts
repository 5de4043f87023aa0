/**
 * Bugs that are injected into consumer groups, one at a time, to verify that the model tests detect
 * them.
 */
import { type GroupRecord, groupRecords } from "../../protocol/group_records/mod.ts";
import { ConsumerGroup } from "../group/consumer/consumer_group.ts";
import type { TestConsumerGroups } from "./test_consumer_groups.ts";

export interface ConsumerFault {
  /** Describes the bug in the test name. */
  readonly name: string;
  /** Called whenever the groups are created, before they have any state. */
  readonly inject: (test: TestConsumerGroups) => void;
}

/** Replaces or drops records during replay. */
function changingRecords(
  change: (record: GroupRecord) => GroupRecord | null,
): (test: TestConsumerGroups) => void {
  return ({ runtime }) => {
    const { replay } = runtime;
    runtime.replay = (record, offset, producerId) => {
      const changed = change(record);
      if (changed !== null) replay(changed, offset, producerId);
    };
  };
}

/** Suppresses the timers of one kind. */
function withoutTimers(kind: string): (test: TestConsumerGroups) => void {
  return ({ runtime: { context: { timers } } }) => {
    const { schedule } = Object.getPrototypeOf(timers) as typeof timers;
    timers.schedule = (key, delayMs, command) => {
      if (!key.startsWith(kind)) schedule.call(timers, key, delayMs, command);
    };
  };
}

/** Modifies every consumer group when it is created. */
function changingGroups(
  change: (group: ConsumerGroup) => void,
): (test: TestConsumerGroups) => void {
  return ({ store }) => {
    const set = store.set.bind(store);
    store.set = (group) => {
      if (group instanceof ConsumerGroup) change(group);
      set(group);
    };
  };
}

export const CONSUMER_FAULTS: readonly ConsumerFault[] = [
  {
    name: "partitions pending revocation are treated as unowned",
    inject: changingGroups((group) => {
      group.isOwned = (topicId, partition) =>
        [...group.members.values()].some((m) => m.assigned.get(topicId)?.has(partition) === true);
    }),
  },
  {
    name: "every partition is treated as unowned",
    inject: changingGroups((group) => {
      group.isOwned = () => false;
    }),
  },
  {
    name: "revocations are acknowledged before members release the partitions",
    inject({ groups }) {
      const heartbeat = groups.heartbeat.bind(groups);
      groups.heartbeat = (origin, request) =>
        heartbeat(origin, { ...request, topicPartitions: [] });
    },
  },
  {
    name: "sessions never expire",
    inject: withoutTimers("member-session"),
  },
  {
    name: "regular expressions are never resolved",
    inject: withoutTimers("consumer-patterns"),
  },
  {
    name: "groups are not notified of new topics and partitions",
    inject({ groups }) {
      groups.onImage = () => {};
    },
  },
  {
    name: "the group epoch stops increasing",
    inject: changingRecords((record) => {
      if (record.type !== "ConsumerGroupMetadata" || record.value === null) return record;
      return { ...record, value: { ...record.value, epoch: Math.min(record.value.epoch, 4) } };
    }),
  },
  {
    name: "members that left are not removed",
    inject: changingRecords((record) =>
      record.type === "ConsumerGroupMemberMetadata" && record.value === null ? null : record
    ),
  },
  {
    name: "the target assignment gives one partition to two members",
    inject: changingRecords((record) => {
      if (record.type !== "ConsumerGroupTargetAssignmentMember" || record.value === null) {
        return record;
      }
      const topicPartitions = record.value.topicPartitions.map(({ topicId, partitions }) => ({
        topicId,
        partitions: [...new Set([0, ...partitions])],
      }));
      return { ...record, value: { ...record.value, topicPartitions } };
    }),
  },
  {
    name: "subscriptions are not restored from the log",
    inject(test) {
      const { compact } = test;
      test.compact = () => {
        compact.call(test);
        const { records } = test.runtime;
        records.splice(
          0,
          records.length,
          ...records.map((record) => {
            if (record.type !== "ConsumerGroupMemberMetadata" || record.value === null) {
              return record;
            }
            return groupRecords.record(record.type, record.key, {
              ...record.value,
              subscribedTopicNames: [],
            });
          }),
        );
      };
    },
  },
  {
    name: "members are marked stable before they have all their partitions",
    inject: changingRecords((record) => {
      if (record.type !== "ConsumerGroupCurrentMemberAssignment" || record.value === null) {
        return record;
      }
      return { ...record, value: { ...record.value, state: 0 } };
    }),
  },
];
