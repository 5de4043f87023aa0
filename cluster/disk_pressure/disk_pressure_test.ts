import { Scheduler } from "../../lib/async/scheduler.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import type { Disks } from "../../storage/space/disks.ts";
import { settle } from "../../storage/testing/settle.ts";
import { errorOf } from "../testing/test_moves.ts";
import { partition, removal, TestReplicas, topic } from "../testing/test_replicas.ts";
import { DiskFullError, DiskPressure } from "./disk_pressure.ts";

/** Returns a leader whose ISR removals commit once `commitRemoval` is called. */
function leaderOn(space: object, cannotStoreMetadata = () => false) {
  const node = new TestReplicas().start(topic("t"), partition(0, 1, { replicas: [1, 2, 3] }));
  const leader = node.replicas.require("t", 0);
  const { clock } = node.logs;
  const watchdog = { isTimedOut: false };
  const disk = { space, watchdog };
  const response = Promise.withResolvers<boolean>();
  const pressure = new DiskPressure({
    nodeId: 1,
    clock,
    logger: silentLog,
    scheduler: new Scheduler(clock, queueMicrotask),
    disks: { all: [disk], at: () => disk } as unknown as Disks,
    peers: { countWithSpace: () => Promise.resolve(2) },
    partitions: () => [leader],
    cannotStoreMetadata,
    leaveIsr: () => response.promise,
  });
  const commitRemoval = () => {
    response.resolve(true);
    return settle();
  };
  return { node, leader, watchdog, pressure, commitRemoval };
}

/** Returns a leader on a full disk that has rejected a write, and so is leaving the ISR. */
function leavingIsr() {
  const fixture = leaderOn({ isFull: true, admitProduced: () => false });
  const { leader, pressure } = fixture;
  assertThrows(() => pressure.admitProduced(leader, 1), DiskFullError, "t-0 on broker 1 is full");
  return fixture;
}

Deno.test("DiskPressure: an idle replica on a healthy disk is suspended while the metadata log is stuck", async () => {
  let isStuck = false;
  const { leader, pressure, commitRemoval } = leaderOn({ isFull: false }, () => isStuck);
  await commitRemoval();
  for (isStuck of [false, true, true, false]) {
    pressure.check();
    await settle();
    assertEquals(pressure.isSuspended(leader), isStuck);
  }
});

Deno.test("DiskPressure: a leader that has left the ISR redirects producers only if its disk has stalled", async () => {
  const { leader, watchdog, pressure, commitRemoval } = leavingIsr();
  await commitRemoval();
  assertEquals(pressure.isSuspended(leader), true);
  assertEquals(errorOf(() => pressure.admitProduced(leader, 1)), "KAFKA_STORAGE_ERROR");
  watchdog.isTimedOut = true;
  assertEquals(errorOf(() => pressure.admitProduced(leader, 1)), "NOT_LEADER_OR_FOLLOWER");
});

Deno.test("DiskPressure: a replica that is deleted while it leaves the ISR is not suspended", async () => {
  const { node, leader, pressure, commitRemoval } = leavingIsr();
  node.commit(removal());
  await commitRemoval();
  assertEquals(pressure.isSuspended(leader), false);
});

Deno.test("DiskPressure: a replica is not suspended if the node stops while it leaves the ISR", async () => {
  const { leader, pressure, commitRemoval } = leavingIsr();
  pressure.stop();
  await commitRemoval();
  assertEquals(pressure.isSuspended(leader), false);
});

Deno.test("DiskPressure: the next check drops a suspended replica that has been deleted", async () => {
  const { node, leader, pressure, commitRemoval } = leavingIsr();
  await commitRemoval();
  node.commit(removal());
  pressure.check();
  assertEquals(pressure.isSuspended(leader), false);
});
