import { assert, assertEquals } from "../lib/testing/assert.ts";
import { fc } from "../lib/testing/fast_check.ts";
import { scaled } from "../lib/testing/runs.ts";
import { metadataRecord, type MetadataRecordData } from "../protocol/metadata_records/mod.ts";
import { applyRecords } from "./image/apply.ts";
import { EMPTY_IMAGE, LeaderRecoveryState, type PartitionImage } from "./image/metadata_image.ts";
import {
  changePartition,
  type PartitionChangeContext,
  type PartitionTarget,
} from "./partition_change.ts";
import { directoryOf, idOf } from "./testing/test_controller.ts";

const TOPIC_ID = idOf(1);

/** Returns a partition with leader 1 and ISR [1, 2, 3], with the given overrides. */
function partitionOf(fields: Partial<PartitionImage> = {}): PartitionImage {
  const { replicas = [1, 2, 3] } = fields;
  return {
    replicas,
    directories: replicas.map(directoryOf),
    isr: [1, 2, 3],
    removingReplicas: [],
    addingReplicas: [],
    leader: 1,
    leaderRecoveryState: LeaderRecoveryState.RECOVERED,
    leaderEpoch: 5,
    partitionEpoch: 7,
    elr: [],
    lastKnownElr: [],
    ...fields,
  };
}

interface ContextOverrides extends Partial<PartitionChangeContext> {
  /** The live replicas (default: all). */
  readonly alive?: readonly number[];
}

/** Returns the non-default fields of the change record, or null if there is no record. */
function changeOf(
  partition: PartitionImage,
  target: PartitionTarget,
  { alive, ...overrides }: ContextOverrides = {},
): Partial<MetadataRecordData<"PartitionChangeRecord">> | null {
  const record = changePartition(partition, target, {
    topicId: TOPIC_ID,
    partitionId: 3,
    isAcceptableLeader: (replica) => alive?.includes(replica) ?? true,
    minIsr: 2,
    elrEnabled: true,
    recordVersion: 2,
    directoriesAssigned: true,
    epochBumpedOnShrink: false,
    defaultDirectory: directoryOf,
    ...overrides,
  });
  if (record === null) return null;
  assert(record.type === "PartitionChangeRecord");
  assertEquals([record.data.topicId, record.data.partitionId], [TOPIC_ID, 3]);
  const { data: none } = metadataRecord("PartitionChangeRecord", 2, {
    topicId: TOPIC_ID,
    partitionId: 3,
  });
  const defaults = new Map(Object.entries(none));
  const changed = Object.entries(record.data).filter(([name, value]) =>
    defaults.get(name) !== value
  );
  return Object.fromEntries(changed);
}

Deno.test("changePartition: returns null if nothing changes", () => {
  assertEquals(changeOf(partitionOf(), {}), null);
  assertEquals(changeOf(partitionOf(), { isr: [1, 2, 3], election: "preferred" }), null);
  assertEquals(changeOf(partitionOf({ leader: -1 }), {}, { alive: [] }), null);
});

Deno.test("changePartition: keeps a leader that stays in the ISR", () => {
  assertEquals(changeOf(partitionOf(), { isr: [1, 2] }), { isr: [1, 2] });
  assertEquals(changeOf(partitionOf({ leader: 2 }), { isr: [1, 2] }), { isr: [1, 2] });
});

Deno.test("changePartition: elects the first live ISR member", () => {
  assertEquals(changeOf(partitionOf(), { isr: [2, 3] }), { isr: [2, 3], leader: 2 });
  assertEquals(changeOf(partitionOf(), { isr: [2, 3] }, { alive: [3] }), {
    isr: [2, 3],
    leader: 3,
  });
  assertEquals(changeOf(partitionOf(), {}, { alive: [2, 3] }), { leader: 2 });
});

Deno.test("changePartition: a preferred election elects the first replica if it is live and in the ISR", () => {
  const partition = partitionOf({ leader: 3 });
  assertEquals(changeOf(partition, { election: "preferred" }), { leader: 1 });
  assertEquals(changeOf(partition, { election: "online" }), null);
  assertEquals(changeOf(partition, { election: "preferred" }, { alive: [2, 3] }), null);
  const outOfSync = partitionOf({ leader: 3, isr: [3, 2] });
  assertEquals(changeOf(outOfSync, { election: "preferred" }), null);
});

Deno.test("changePartition: the partition is leaderless without a live ISR member", () => {
  const change = changeOf(partitionOf({ isr: [1] }), {}, { alive: [2, 3], elrEnabled: false });
  assertEquals(change, { leader: -1 });
});

Deno.test("changePartition: an unclean election elects any live replica as RECOVERING", () => {
  const partition = partitionOf({ isr: [1] });
  const expected = {
    isr: [2],
    leader: 2,
    leaderRecoveryState: LeaderRecoveryState.RECOVERING,
  };
  const overrides = { alive: [2, 3], elrEnabled: false };
  assertEquals(changeOf(partition, { election: "unclean" }, overrides), expected);
  const again = partitionOf({ isr: [1], leaderRecoveryState: LeaderRecoveryState.RECOVERING });
  assertEquals(changeOf(again, { election: "unclean" }, overrides), { isr: [2], leader: 2 });
  assertEquals(changeOf(partition, { election: "unclean" }, { ...overrides, alive: [] }), {
    leader: -1,
  });
});

Deno.test("changePartition: an unclean election prefers an ISR member", () => {
  const partition = partitionOf({ isr: [1, 3] });
  assertEquals(changeOf(partition, { election: "unclean" }, { alive: [2, 3] }), { leader: 3 });
});

Deno.test("changePartition: without ELR, the last replica stays in the ISR even if it is dead", () => {
  const overrides = { elrEnabled: false, alive: [] };
  assertEquals(changeOf(partitionOf({ isr: [1] }), { isr: [] }, overrides), { leader: -1 });
});

Deno.test("ELR: replicas that leave an ISR below the minimum join the ELR", () => {
  assertEquals(changeOf(partitionOf(), { isr: [1] }), {
    isr: [1],
    eligibleLeaderReplicas: [2, 3],
  });
  assertEquals(changeOf(partitionOf(), { isr: [1, 2] }), { isr: [1, 2] });
});

Deno.test("ELR: the last ISR member joins the ELR and becomes the last known leader", () => {
  const alone = partitionOf({ replicas: [1], isr: [1] });
  assertEquals(changeOf(alone, { isr: [] }, { minIsr: 1, alive: [] }), {
    isr: [],
    leader: -1,
    eligibleLeaderReplicas: [1],
    lastKnownElr: [1],
  });
  const low = partitionOf({ isr: [1], elr: [2] });
  assertEquals(changeOf(low, { isr: [] }, { alive: [] }), {
    isr: [],
    leader: -1,
    eligibleLeaderReplicas: [2, 1],
    lastKnownElr: [1],
  });
});

Deno.test("ELR: a live ELR member is elected and moves to the ISR", () => {
  const waiting = partitionOf({ isr: [], elr: [2, 3], leader: -1, lastKnownElr: [2] });
  assertEquals(changeOf(waiting, {}, { alive: [3] }), {
    isr: [3],
    leader: 3,
    eligibleLeaderReplicas: [2],
    lastKnownElr: [],
  });
  assertEquals(changeOf(waiting, {}, { alive: [1] }), null);
});

Deno.test("ELR: is cleared when the ISR reaches the minimum", () => {
  const low = partitionOf({ isr: [1], elr: [2, 3] });
  assertEquals(changeOf(low, { isr: [1, 3] }), { isr: [1, 3], eligibleLeaderReplicas: [] });
});

Deno.test("ELR: an unclean shutdown removes a replica from the ISR and the ELR", () => {
  const killed = { isr: [1], uncleanShutdownReplicas: [2] };
  assertEquals(changeOf(partitionOf({ isr: [1, 2] }), killed), { isr: [1], lastKnownElr: [2] });
  const eligible = partitionOf({ isr: [1], elr: [2, 3] });
  assertEquals(changeOf(eligible, killed), { eligibleLeaderReplicas: [3], lastKnownElr: [2] });
});

Deno.test("ELR: only a partition's single replica is elected after an unclean shutdown", () => {
  const single = partitionOf({ replicas: [2], isr: [], leader: -1, lastKnownElr: [2] });
  assertEquals(changeOf(single, {}), {
    isr: [2],
    leader: 2,
    leaderRecoveryState: LeaderRecoveryState.RECOVERING,
    lastKnownElr: [],
  });
  assertEquals(changeOf(single, {}, { alive: [] }), null);
  for (const lastKnownElr of [[2], [2, 3]]) {
    assertEquals(changeOf(partitionOf({ isr: [], leader: -1, lastKnownElr }), {}), null);
  }
});

Deno.test("ELR: an unclean election makes several running replicas compare their logs", () => {
  const lost = partitionOf({ isr: [], leader: -1, lastKnownElr: [2, 3] });
  const pending = after(lost, { election: "unclean" }, { alive: [1, 3] });
  assertEquals([pending.leader, pending.lastKnownElr, pending.leaderRecoveryState], [
    -1,
    [1, 3],
    1,
  ]);
  assertEquals(changeOf(pending, { election: "unclean" }, { alive: [1] }), null);
  const elected = after(pending, { isr: [3], leaderRecoveryState: 0 }, { alive: [1, 3] });
  assertEquals([elected.leader, elected.lastKnownElr, elected.leaderRecoveryState], [3, [], 1]);
  assertEquals(changeOf(lost, { election: "unclean" }, { alive: [1] })?.leader, 1);
});

Deno.test("ELR: after unclean shutdowns, all complete replicas are in the last known ELR and none is elected", () => {
  const kill = (partition: PartitionImage, id: number) =>
    after(partition, {
      isr: partition.isr.filter((replica) => replica !== id),
      uncleanShutdownReplicas: [id],
    }, { alive: [1, 2, 3].filter((replica) => replica !== id) });
  const { leader, isr, elr, lastKnownElr } = [3, 2, 1].reduce(kill, partitionOf());
  assertEquals([leader, isr, elr, lastKnownElr], [-1, [], [], [2, 1]]);
  const waiting = partitionOf({ isr: [], elr: [3], leader: -1, lastKnownElr: [1] });
  assertEquals([kill(waiting, 3).leader, kill(waiting, 3).lastKnownElr], [-1, [1, 3]]);
});

Deno.test("ELR: the last known ELR is kept under a new leader until the ISR reaches the minimum", () => {
  const waiting = partitionOf({ isr: [], leader: -1, lastKnownElr: [2, 1] });
  const led = after(waiting, { isr: [1] }, {});
  assertEquals([led.leader, led.lastKnownElr], [1, [2]]);
  assertEquals(changeOf(led, { isr: [1, 3] }), { isr: [1, 3], lastKnownElr: [] });
});

Deno.test("ELR: the minimum is capped at the replication factor", () => {
  const lone = partitionOf({ replicas: [1, 2], isr: [1], elr: [2] });
  assertEquals(changeOf(lone, { isr: [1, 2] }, { minIsr: 3 }), {
    isr: [1, 2],
    eligibleLeaderReplicas: [],
  });
});

Deno.test("ELR: is cleared by an unclean election", () => {
  const partition = partitionOf({ isr: [], elr: [3], leader: -1, lastKnownElr: [2, 3] });
  assertEquals(changeOf(partition, { election: "unclean" }, { alive: [1] }), {
    isr: [1],
    leader: 1,
    leaderRecoveryState: LeaderRecoveryState.RECOVERING,
    eligibleLeaderReplicas: [],
    lastKnownElr: [],
  });
});

Deno.test("ELR: is cleared if the feature is disabled", () => {
  const change = changeOf(partitionOf({ isr: [1], elr: [2] }), {}, { elrEnabled: false });
  assertEquals(change, { eligibleLeaderReplicas: [] });
});

Deno.test("reassignment: old replicas are removed once the adding replicas are in the ISR", () => {
  const reassignment = { replicas: [4, 1, 2, 3], removing: [1, 2, 3], adding: [4] };
  assertEquals(changeOf(partitionOf(), reassignment), {
    replicas: [4, 1, 2, 3],
    removingReplicas: [1, 2, 3],
    addingReplicas: [4],
    directories: [4, 1, 2, 3].map(directoryOf),
  });
  const ongoing = partitionOf({
    replicas: [4, 1, 2, 3],
    removingReplicas: [1, 2, 3],
    addingReplicas: [4],
  });
  assertEquals(changeOf(ongoing, { isr: [4, 1, 2, 3] }), {
    isr: [4],
    leader: 4,
    replicas: [4],
    removingReplicas: [],
    addingReplicas: [],
    directories: [directoryOf(4)],
  });
});

Deno.test("reassignment: reordering replicas completes immediately", () => {
  assertEquals(changeOf(partitionOf(), { replicas: [3, 2, 1] }), {
    replicas: [3, 2, 1],
    directories: [3, 2, 1].map(directoryOf),
  });
});

Deno.test("reassignment: does not complete while no target replica is in the ISR", () => {
  const ongoing = partitionOf({
    replicas: [4, 1],
    addingReplicas: [4],
    removingReplicas: [1],
    isr: [1],
  });
  assertEquals(changeOf(ongoing, {}), null);
  const removingAll = partitionOf({ replicas: [1], removingReplicas: [1], isr: [1] });
  assertEquals(changeOf(removingAll, {}), null);
});

// Completing earlier would shrink the ISR.
Deno.test("reassignment: lowering the replication factor waits until all target replicas are in the ISR", () => {
  const shrinking = { replicas: [1, 2], removingReplicas: [3] };
  const ongoing = partitionOf({ replicas: [1, 2, 3], removingReplicas: [3], isr: [1, 3] });
  assertEquals(changeOf(ongoing, {}), null);
  assertEquals(changeOf(ongoing, { isr: [1, 2, 3] }), {
    isr: [1, 2],
    replicas: shrinking.replicas,
    removingReplicas: [],
    leader: 1,
    directories: [1, 2].map(directoryOf),
  });
});

Deno.test("reassignment: removing a replica bumps the leader epoch", () => {
  const change = changeOf(partitionOf(), { replicas: [1, 2], isr: [1, 2] });
  assertEquals(change!.leader, 1);
});

Deno.test("changePartition: old metadata versions bump the leader epoch when the ISR shrinks", () => {
  const overrides = { epochBumpedOnShrink: true, elrEnabled: false, recordVersion: 0 };
  assertEquals(changeOf(partitionOf(), { isr: [1, 2] }, overrides), { isr: [1, 2], leader: 1 });
  assertEquals(changeOf(partitionOf({ isr: [1] }), { isr: [1, 2] }, overrides), { isr: [1, 2] });
  assertEquals(changeOf(partitionOf(), { isr: [2, 3] }, overrides), { isr: [2, 3], leader: 2 });
});

Deno.test("changePartition: records directories only if directory assignment is supported", () => {
  const directories = new Map([[2, idOf(77)]]);
  assertEquals(changeOf(partitionOf(), { directories }), {
    directories: [directoryOf(1), idOf(77), directoryOf(3)],
  });
  assertEquals(changeOf(partitionOf(), { directories }, { directoriesAssigned: false }), null);
});

Deno.test("changePartition: records a change of the leader recovery state", () => {
  const partition = partitionOf({ leaderRecoveryState: LeaderRecoveryState.RECOVERING });
  const { RECOVERED, RECOVERING } = LeaderRecoveryState;
  assertEquals(changeOf(partition, { leaderRecoveryState: RECOVERED }), {
    leaderRecoveryState: RECOVERED,
  });
  assertEquals(changeOf(partition, { leaderRecoveryState: RECOVERING }), null);
});

const subsetOf = (replicas: number[]) => fc.shuffledSubarray(replicas);

/** Returns the partition after the change is applied. */
function after(
  partition: PartitionImage,
  target: PartitionTarget,
  overrides: ContextOverrides,
): PartitionImage {
  const { image } = applyRecords(
    EMPTY_IMAGE,
    [
      metadataRecord("TopicRecord", 0, { name: "t", topicId: TOPIC_ID }),
      metadataRecord("PartitionRecord", 2, {
        ...partition,
        replicas: [...partition.replicas],
        directories: [...partition.directories],
        isr: [...partition.isr],
        removingReplicas: [],
        addingReplicas: [],
        partitionId: 3,
        topicId: TOPIC_ID,
        eligibleLeaderReplicas: [...partition.elr],
        lastKnownElr: [...partition.lastKnownElr],
      }),
    ],
    0,
    0,
  );
  const change = changeOf(partition, target, overrides);
  if (change === null) return partition;
  const record = metadataRecord("PartitionChangeRecord", 2, {
    topicId: TOPIC_ID,
    partitionId: 3,
    ...change,
  });
  return applyRecords(image, [record], 1, 0).image.topicsById.get(TOPIC_ID)!.partitions[3];
}

Deno.test("changePartition: the leader, ISR and ELR stay consistent under random changes", () => {
  const replicas = [1, 2, 3, 4];
  const states = fc.record({
    isr: subsetOf(replicas),
    elr: subsetOf(replicas),
    leaderAt: fc.nat(3),
    alive: subsetOf(replicas),
    lost: subsetOf(replicas),
    election: fc.constantFrom("preferred" as const, "online" as const, "unclean" as const),
    elrEnabled: fc.boolean(),
  });
  fc.assert(
    fc.property(states, ({ isr, elr, leaderAt, lost, election, elrEnabled, ...s }) => {
      const alive = s.alive.filter((replica) => !lost.includes(replica));
      const leader = isr[leaderAt] ?? -1;
      const partition = partitionOf({
        replicas,
        isr,
        leader,
        elr: elrEnabled ? elr.filter((replica) => !isr.includes(replica)) : [],
      });
      const target = { isr: isr.filter((replica) => !lost.includes(replica)), election };
      const result = after(partition, target, { alive, elrEnabled });
      if (result.leader !== leader) assert(result.leader === -1 || alive.includes(result.leader));
      if (result.leader >= 0) {
        assert(result.isr.includes(result.leader), "the leader is in the ISR");
      }
      assertEquals(result.isr.filter((replica) => result.elr.includes(replica)), []);
      assertEquals(new Set(result.isr).size, result.isr.length);
      assert(result.leaderEpoch >= 5 && result.partitionEpoch >= 7, "epochs never decrease");
      if (result.leader !== leader) assert(result.leaderEpoch > 5, "a new leader has a new epoch");
    }),
    { numRuns: scaled(500) },
  );
});
