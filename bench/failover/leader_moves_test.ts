import { assertEquals } from "../../lib/testing/assert.ts";
import { LeaderMoves } from "./leader_moves.ts";

const QUIET_TIMES = { afterMoveMs: 60, withoutMoveMs: 30 };

const epochsOf = (epochs: readonly number[]) =>
  new Map(epochs.map((epoch, i) => [`t-${i}`, epoch]));
const createCount = () => new LeaderMoves(epochsOf([4, 0]), 2, QUIET_TIMES);

type Observation = [nodeId: number, nowMs: number, epochs: number[], problem?: string];

/** Returns the times at which the cluster counts as settled. */
function settledTimes(moves: LeaderMoves, ...observations: Observation[]): number[] {
  return observations.filter(([nodeId, nowMs, epochs, problem = null]) =>
    moves.observe(nodeId, { leaderEpochs: epochsOf(epochs), problem }, nowMs) === null
  ).map(([, nowMs]) => nowMs);
}

Deno.test("LeaderMoves: moves between two views count, and a stale view does not undo them", () => {
  const moves = createCount();
  settledTimes(moves, [1, 0, [7, 1]], [2, 1, [5, 0]], [1, 2, [], "no response"]);
  assertEquals([moves.total, moves.mostOfOnePartition], [4, 3]);
  const next = moves.next();
  settledTimes(next, [1, 3, [7, 3]]);
  assertEquals([moves.total, next.total], [4, 2]);
});

Deno.test("LeaderMoves: the cluster has settled only after every node has reported", () => {
  const times = settledTimes(createCount(), [1, 0, [4, 0]], [1, 30, [4, 0]], [2, 31, [4, 0]]);
  assertEquals(times, [31]);
});

Deno.test("LeaderMoves: a move, a problem or a stale view restarts the quiet time", () => {
  const interruptions: Observation[] = [[1, 50, [6, 2]], [1, 50, [], "no ISR"], [1, 50, [4, 0]]];
  for (const interruption of interruptions) {
    const last = interruption[2][1] === 2 ? [6, 2] : [6, 0];
    const times = settledTimes(
      createCount(),
      [1, 0, [6, 0]],
      [2, 40, [6, 0]],
      interruption,
      [2, 60, last],
      [1, 100, last],
      [2, 120, last],
    );
    assertEquals(times, [120]);
  }
});
