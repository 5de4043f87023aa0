/** A running broker notices lost objects, and uploads the records that it still has again. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { MANIFEST_NAME } from "../../../storage/remote/layout.ts";
import { TieredCluster } from "./tiered_cluster.ts";
import type { TieredTopic } from "./tiered_topic.ts";

const RETAINED = { "local.retention.bytes": "-2", "takhin.remote.lag.ms": "0" };
const AUDIT_INTERVALS = 125;

const LOSSES: Readonly<Record<string, (topic: TieredTopic) => string[]>> = {
  "an object in a page": ({ entries }) => [entries[3].name],
  "the last object": ({ entries }) => [entries.at(-1)!.name],
  "a page": ({ manifest }) => [manifest.pages[0].name],
  "the manifest": () => [MANIFEST_NAME],
  "every object": ({ objects }) => objects,
};

for (const policy of ["delete", "compact"]) {
  TieredCluster.test(
    `an idle log with the policy ${policy} replaces lost objects`,
    {},
    async (cluster) => {
      const { objects } = cluster.store;
      const topic = await cluster.topic("t", { ...RETAINED, "cleanup.policy": policy });
      await topic.write(82, { key: "k", valueLength: 600 });
      await topic.untilUploaded(82);
      await cluster.runTasks();
      for (const [loss, select] of Object.entries(LOSSES)) {
        for (const name of select(topic)) objects.delete(topic.prefix + name);
        await cluster.runTasks(AUDIT_INTERVALS);
        await topic.untilUploaded(82);
        await cluster.untilNoProblems();
        assert(topic.entries.every(({ name }) => objects.has(topic.prefix + name)), loss);
      }
      await cluster.wipeReplica(1, topic);
      await topic.assertReadable();
    },
  );
}

TieredCluster.test(
  "no replica evicts the records of a lost object",
  { nodes: 3 },
  async (cluster) => {
    const topic = await cluster.topic("t", RETAINED);
    await topic.write(16);
    await topic.untilUploaded(16);
    await cluster.runTasks();
    const [first, lost] = topic.entries;
    cluster.store.objects.delete(topic.prefix + lost.name);
    await topic.alter({ "local.retention.bytes": "1" });
    await topic.untilEvicted();
    await topic.assertStoreIsClean();
    assertEquals(topic.entries[0], first);
    for (const node of [1, 2, 3]) {
      await topic.assertReadable(0, { node });
      await cluster.untilNoProblems(node);
    }
  },
);

TieredCluster.test(
  "a lost object with evicted records is reported until they are deleted",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.writeAndEvict(11);
    cluster.store.objects.delete(topic.prefix + topic.entries[0].name);
    await cluster.runTasks(AUDIT_INTERVALS);
    await cluster.untilProblem(/offsets 0 to 4 .* before offset 5/);
    await topic.writeAndEvict(10);
    await topic.deleteRecords(5);
    await cluster.untilNoProblems();
    await topic.assertReadable(5);
  },
);

TieredCluster.test(
  "a leader with evicted records writes a lost manifest again",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.writeAndEvict(11);
    for (const trigger of [() => cluster.runTasks(AUDIT_INTERVALS), () => topic.writeAndEvict(5)]) {
      cluster.store.objects.delete(topic.prefix + MANIFEST_NAME);
      await trigger();
      await topic.untilUploaded(10);
      await cluster.untilNoProblems();
      await topic.assertReadable();
    }
  },
);
