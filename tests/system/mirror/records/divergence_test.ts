/** Sources whose log changes while the mirror is not fetching. */
import { deleteTopics } from "../../../../client/admin/topics.ts";
import { ClusterClient } from "../../../../client/cluster.ts";
import { assertEquals, assertMatch } from "../../../../lib/testing/assert.ts";
import { addTopic } from "../../../support/topics.ts";
import { batchOf } from "../../../support/wire_records.ts";
import { contentOf, copyTest, replicaOn, TOPIC } from "./fixture.ts";

const batches = (values: string): Uint8Array[] => [...values].map((value) => batchOf([value]));

for (const outage of ["whileDown", "whileDisconnected"] as const) {
  for (const [offset, refill] of [[1, ""], [2, ""], [2, "x"], [1, "xyz"]] as const) {
    copyTest(
      `a source truncated to ${offset} and refilled with "${refill}" fails the topic (${outage})`,
      {},
      async (pair) => {
        await pair.mirrorBatches(...batches("abc"));
        const before = contentOf(pair.log);
        await pair[outage](async () => {
          await pair.truncateSource(offset);
          await pair.write(...batches(refill));
          pair.trimSource(1);
        });
        assertMatch(await pair.failure(), /partition 0: the source has diverged/);
        assertEquals(contentOf(pair.log), before);
      },
    );
  }
}

copyTest("a re-created source topic fails, even if it has the same batches", {}, async (pair) => {
  await pair.mirrorBatches(...batches("ab"));
  await pair.whileDown(async () => {
    await deleteTopics(pair.client(pair.source), [TOPIC]);
    await addTopic(pair.client(pair.source), TOPIC);
    await pair.write(...batches("abcd"));
    pair.trimSource(3);
  });
  assertMatch(await pair.failure(), /topic ID/);
  assertEquals([pair.log.logStartOffset, pair.log.logEndOffset], [0, 2]);
});

copyTest("the copy continues if the source has rolled at the mirror's end", {}, async (pair) => {
  await pair.mirrorBatches(batchOf(["x".repeat(100_000)]));
  await pair.whileDown(() => pair.sourceLog.roll());
  await pair.mirrorBatches(...batches("ab"));
  pair.assertIdentical();
});

copyTest("a lower high watermark at the source only delays the copy", {}, async (pair) => {
  await pair.mirrorBatches(...batches("abc"));
  await pair.whileDown(() => pair.sourceLog["offsets"].adoptHighWatermark(1));
  await pair.sim.sleep(5000);
  assertEquals([pair.report!.sourceEndOffset, pair.report!.isCompared], [1, false]);
  await pair.mirrorBatches(...batches("d"));
  pair.assertIdentical();
});

copyTest("empty responses are reported as a stall, and never taken for a gap", {}, async (pair) => {
  await pair.mirrorBatches(...batches("a"));
  const { read } = pair.sourceLog;
  pair.sourceLog.read = () => null;
  await pair.write(...batches("bc"));
  await pair.until(() => pair.report!.problem?.match(/has not advanced.*offset gap/));
  pair.sourceLog.read = read;
  replicaOn(pair.source)!.notify();
  await pair.caughtUp();
  pair.assertIdentical();
});

const COMPACTED = { "cleanup.policy": "compact" };

copyTest(
  "the topic is unverified if compaction has removed its last batch",
  { topic: COMPACTED },
  async (pair) => {
    await pair.mirrorBatches(...batches("ab"));
    await pair.whileDisconnected(async () => {
      await pair.truncateSource(1);
      await pair.write(1, ...batches("c"));
    });
    await pair.caughtUp();
    assertMatch(pair.topic.unverified!, /offset 1 could not be compared/);
  },
);

copyTest("only an outage beyond delete.retention.ms makes a compacted topic unverified", {
  topic: { ...COMPACTED, "delete.retention.ms": "8000" },
}, async (pair) => {
  await pair.mirrorBatches(...batches("a"));
  for (const uptimeMs of [0, 11_000]) {
    await pair.sim.sleep(uptimeMs);
    await pair.whileDown(() => pair.write(1, ...batches("b")));
    await pair.caughtUp();
    pair.assertIdentical();
  }
  await pair.whileDown(() => Promise.all([pair.write(1, ...batches("c")), pair.sim.sleep(8500)]));
  await pair.caughtUp();
  assertMatch(pair.topic.unverified!, /delete\.retention\.ms/);
  await pair.change({ kind: "verified", reason: pair.topic.unverified });
  await pair.mirrorBatches(...batches("d"));
  pair.assertIdentical();
});

copyTest(
  "a producer ID beyond 53 bits fails the topic after the earlier batches",
  {},
  async (pair) => {
    const from = (producerId: number) =>
      batchOf(["a"], { producerId, producerEpoch: 0, baseSequence: 0 });
    await pair.write(from(Number.MAX_SAFE_INTEGER), from(Infinity));
    await pair.startMirror();
    assertMatch(await pair.failure(), /offset 1 has a producer ID/);
    assertEquals(pair.log.logEndOffset, 1);
  },
);

copyTest("an old message format fails the topic, and nothing is converted", {}, async (pair) => {
  const magicAt = 16;
  await pair.mirrorBatches(...batches("a"));
  pair.sourceLog.verify = () => {};
  await pair.write(...batches("b"), batchOf(["c"]).with(magicAt, 1));
  assertMatch(await pair.failure(), /offset 2 has the old message format v1/);
  assertEquals(pair.log.logEndOffset, 2);
});

for (const policy of ["compact", "delete"]) {
  copyTest(`compaction that is configured during an outage flags a ${policy} topic`, {
    topic: { "cleanup.policy": policy },
  }, async (pair) => {
    await pair.mirrorBatches(...batches("a"));
    await pair.whileDown(() => Promise.all([pair.write(1, ...batches("b")), pair.sim.sleep(3000)]));
    // The records can arrive before the configs under which the source compacted them.
    await pair.caughtUp();
    await pair.configure(pair.source, { ...COMPACTED, "delete.retention.ms": "2000" });
    await pair.until(() => pair.topic.unverified?.includes("delete.retention.ms"));
    await pair.change({ kind: "verified", reason: pair.topic.unverified });
    await pair.mirrorBatches(...batches("c"));
    pair.assertIdentical();
  });
}

/** Kafka before 3.1 has topic IDs in Metadata, but not in Fetch. */
function fetchByName(): Disposable {
  const { prototype, prototype: { sendToNode } } = ClusterClient;
  prototype.sendToNode = function (node, api, body, versionMax) {
    return sendToNode.bind(this)(node, api, body, api.name === "Fetch" ? 12 : versionMax);
  };
  return { [Symbol.dispose]: () => prototype.sendToNode = sendToNode };
}

for (const start of [0, 3]) {
  copyTest(`a paused fetch by name ignores a re-created topic at ${start}`, {}, async (pair) => {
    using _byName = fetchByName();
    await pair.mirrorBatches(...batches("ab"));
    const before = contentOf(pair.log);
    pair.leader.hang();
    await pair.sim.sleep(2000);
    await deleteTopics(pair.client(pair.source), [TOPIC]);
    await addTopic(pair.client(pair.source), TOPIC);
    await pair.write(...batches("wxyz"));
    pair.trimSource(start);
    pair.leader.resume();
    assertMatch(await pair.failure(), /topic ID/);
    assertEquals(contentOf(pair.log), before);
  });
}
