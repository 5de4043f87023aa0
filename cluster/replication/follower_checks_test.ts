import { assertEquals } from "../../lib/testing/assert.ts";
import { LeaderRecoveryState, type PartitionImage } from "../image/metadata_image.ts";
import { IsrRemoval } from "../isr_removal.ts";
import { type ReplicaSetup, SESSION_MS, TestFollower } from "../testing/test_follower.ts";
import { nextImage, TIERED } from "../testing/test_partition.ts";
import { FollowerChecks } from "./follower_checks.ts";

const IN_ISR = { isr: [1, 2] };
const IN_ELR = { elr: [1] };
const UNCLEAN = { leaderRecoveryState: LeaderRecoveryState.RECOVERING };

/** The log has offsets 1 to 3, of which 3 is not committed. */
function setUp(setup: ReplicaSetup = {}) {
  const node = new TestFollower();
  const partition = node.open({ epochs: [0, 0, 0, 0], start: 1, highWatermark: 3, ...setup });
  const elect = (leader: number) =>
    partition.applyImage(nextImage(partition, { leader, leaderEpoch: partition.leaderEpoch + 1 }));
  return { node, partition, elect, checks: new FollowerChecks(node.options) };
}

Deno.test("FollowerChecks: a follower deposes its leader instead of truncating committed records", () => {
  const cases: [string, ReplicaSetup, offset: number, leaderHighWatermark: number, boolean][] = [
    ["uncommitted", { image: IN_ISR }, 3, 0, true],
    ["already deleted", { image: IN_ISR, start: 3 }, 2, 0, true],
    ["committed", {}, 2, 2, false],
    ["replaced by the leader", {}, 2, 3, true],
    ["replaced, but in the ISR", { image: IN_ISR }, 2, 3, false],
    ["unclean election", { image: UNCLEAN }, 2, 2, true],
    ["unclean, but in the ELR", { image: { ...UNCLEAN, ...IN_ELR } }, 2, 2, false],
  ];
  for (const [name, setup, offset, leaderHighWatermark, isAllowed] of cases) {
    const { node, partition, checks } = setUp(setup);
    assertEquals(checks.allowsTruncation(partition, offset, leaderHighWatermark), isAllowed, name);
    assertEquals(node.removals, isAllowed ? [] : [IsrRemoval.INCOMPLETE_LEADER], name);
  }
});

Deno.test("FollowerChecks: a deposed leader prevails if it is elected again before the logs have matched", () => {
  const { partition, checks, elect } = setUp();
  const yieldsTo = (leader: number) => {
    elect(leader);
    return checks.allowsTruncation(partition, 2, 2);
  };
  assertEquals([2, 3, 2].map(yieldsTo), [false, false, true]);
  checks.onVerified(partition);
  assertEquals(yieldsTo(2), false);
});

Deno.test("FollowerChecks: a follower yields if the controller rejects its objection for a session timeout", async () => {
  for (const rejectsRemovals of [true, false]) {
    const { node, partition, checks } = setUp();
    node.rejectsRemovals = rejectsRemovals;
    for (const ms of [SESSION_MS - 1, 1]) {
      assertEquals(checks.allowsTruncation(partition, 2, 2), false);
      await node.run();
      node.logs.clock.advance(ms);
    }
    assertEquals(checks.allowsTruncation(partition, 2, 2), rejectsRemovals);
  }
});

Deno.test("FollowerChecks: a log start offset must be verified unless it is 0 or the log is tiered", () => {
  for (
    const [setup, expected] of [[{}, true], [{ start: 0 }, false], [
      { config: TIERED },
      false,
    ]] as const
  ) {
    const { partition, checks } = setUp(setup);
    assertEquals(checks.hasUnverifiedStart(partition), expected);
    checks.onVerified(partition);
    assertEquals(checks.hasUnverifiedStart(partition), false);
  }
});

Deno.test("FollowerChecks: a follower keeps a late start only if it cannot leave the ELR for a session timeout", async () => {
  const cases: [
    Partial<PartitionImage>,
    isRejected: boolean,
    isNewEpoch: boolean,
    keeps: boolean,
  ][] = [
    [IN_ELR, true, false, true],
    [IN_ELR, true, true, false],
    [IN_ELR, false, false, false],
    [IN_ISR, true, false, false],
  ];
  for (const [image, isRejected, isNewEpoch, keeps] of cases) {
    const { node, partition, checks, elect } = setUp({ image });
    node.rejectsRemovals = isRejected;
    const keepsAfter = async (ms: number) => {
      node.logs.clock.advance(ms);
      assertEquals(checks.tryBecomeIneligible(partition), false);
      await node.run();
      return !checks.hasUnverifiedStart(partition);
    };
    assertEquals([await keepsAfter(0), await keepsAfter(SESSION_MS - 1)], [false, false]);
    if (isNewEpoch) elect(2);
    assertEquals(await keepsAfter(1), keeps);
    assertEquals(node.removals, Array(3).fill(IsrRemoval.DAMAGED));
  }
});
