import { REASSIGNMENT_OPERATION, REASSIGNMENT_RATE } from "../../config/reassignment_keys.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { TestController } from "../testing/test_controller.ts";
import { ReassignmentCleanup } from "./reassignment_cleanup.ts";

/** Broker 2 leads topic `t`, whose preferred leader is broker 1. */
function fixture(key: string) {
  const cluster = new TestController({ brokers: [1, 2, 3] });
  const topicId = cluster.createTopic("t", [[1, 2]]);
  const change = (fields: object) =>
    cluster.apply([
      metadataRecord("PartitionChangeRecord", 2, { topicId, partitionId: 0, ...fields }),
    ]);
  const set = (name: string) =>
    cluster.apply([
      metadataRecord("ConfigRecord", 0, { resourceType: 4, resourceName: "", name, value: "1000" }),
    ]);
  change({ leader: 2 });
  set("leader.replication.throttled.rate");
  set(key);
  const cleanup = new ReassignmentCleanup();
  const isDue = () => cleanup.isDue(cluster.image);
  return { change, set, isDue, run: () => cluster.submit((context) => cleanup.run(context)) };
}

Deno.test("ReassignmentCleanup: elects leaders after a recorded operation, but not after only a throttle", () => {
  for (const [key, elected] of [[REASSIGNMENT_OPERATION, 1], [REASSIGNMENT_RATE, 0]] as const) {
    const { isDue, run } = fixture(key);
    assertEquals([isDue(), isDue()], [false, true]);
    assertEquals(run(), { elected, deleted: [key] });
    assertEquals([isDue(), isDue()], [false, false]);
  }
});

Deno.test("ReassignmentCleanup: keeps the throttle while a reassignment is in progress", () => {
  const { change, isDue, run } = fixture(REASSIGNMENT_RATE);
  assertEquals([isDue(), isDue()], [false, true]);
  change({ removingReplicas: [2] });
  assertEquals([run().deleted, isDue(), isDue()], [[], false, false]);
});

Deno.test("ReassignmentCleanup: keeps a throttle that was written again since the last check", () => {
  const { set, isDue, run } = fixture(REASSIGNMENT_RATE);
  assertEquals([isDue(), isDue()], [false, true]);
  set(REASSIGNMENT_RATE);
  assertEquals([run().deleted, isDue(), isDue()], [[], false, true]);
});
