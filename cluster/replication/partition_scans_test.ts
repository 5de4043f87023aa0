import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { Scheduler } from "../../lib/async/scheduler.ts";
import type { Partition } from "../replicas/partition.ts";
import { PartitionScans } from "./partition_scans.ts";

const COUNT = 100;

/** Scans whose action takes one virtual millisecond per partition. */
function slowScans() {
  const clock = new ManualClock();
  const deferred: (() => void)[] = [];
  const partitions = Array.from({ length: COUNT }, (_, index) => ({ index }) as Partition);
  const scans = new PartitionScans(
    new Scheduler(clock, (run) => deferred.push(run)),
    () => partitions,
  );
  const visited: number[] = [];
  const action = ({ index }: Partition) => {
    visited.push(index);
    clock.advance(1);
  };
  const finish = () => {
    while (deferred.length > 0) deferred.shift()!();
  };
  return { scans, visited, action, finish };
}

Deno.test("partition scans: requests during a scan result in exactly one more scan", () => {
  const { scans, visited, action, finish } = slowScans();
  for (let i = 0; i < 3; i++) scans.run("a", action);
  assert(visited.length < COUNT / 5, "the scan yields");
  finish();
  assertEquals(visited, Array.from({ length: 2 * COUNT }, (_, i) => i % COUNT));
});

Deno.test("partition scans: stop() ends a scan in progress", () => {
  const { scans, visited, action, finish } = slowScans();
  scans.run("a", action);
  const { length } = visited;
  scans.stop();
  finish();
  assertEquals(visited.length, length);
});
