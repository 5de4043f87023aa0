import { assertEquals, assertStringIncludes } from "../../../../lib/testing/assert.ts";
import { createAcls } from "../../../../client/admin/acls.ts";
import { topicResource, writeConfigs } from "../../../../client/admin/configs.ts";
import { committedOffsets } from "../../../../client/admin/group_offsets.ts";
import { alterShareOffsets, shareOffsets } from "../../../../client/admin/share_groups.ts";
import { createPartitions, deleteRecords } from "../../../../client/admin/topics.ts";
import type { TransactionalProducer } from "../../../../client/producer/transactional_producer.ts";
import { until } from "../../../../lib/testing/wait.ts";
import {
  AclOperation,
  PatternType,
  PermissionType,
  ResourceType,
} from "../../../../security/acl.ts";
import {
  assertFinding,
  beforeFirst,
  commit,
  committed,
  contents,
  intercept,
  openTransaction,
  promote,
  rollBack,
  stateOf,
  write,
} from "../../../support/mirror/cutover.ts";
import { MirrorPair } from "../../../support/mirror/mirror_pair.ts";
import { addTopics } from "../../../support/topics.ts";

async function assertRefused(pair: MirrorPair, topic: string, reason: string): Promise<void> {
  const before = await contents(pair.source, topic);
  assertFinding((await rollBack(pair, topic)).blockers, reason);
  assertEquals([await stateOf(pair, topic), await contents(pair.source, topic)], [
    "promoted",
    before,
  ]);
}

async function assertCopied(pair: MirrorPair, topic: string, count: number): Promise<void> {
  const records = await contents(pair.source, topic);
  assertEquals([records.length, records], [count, await contents(pair.mirror, topic)]);
}

/** Each case has its own topic, with one record from before the promotion and one from after it. */
const CASES: Record<string, (pair: MirrorPair, topic: string) => Promise<void>> = {
  async "it translates offsets, and a rerun does not rewind a resumed group"(pair, topic) {
    const { source, mirror } = pair;
    await (await openTransaction(mirror, topic, "c")).abort();
    await (await openTransaction(mirror, topic, "d")).commit();
    await write(mirror, topic, "e");
    await until(async () => (await contents(mirror, topic)).length === 4);
    await commit(mirror, "g", topic, 7);
    await alterShareOffsets(mirror.client, "queue", [{ topic, partition: 0, offset: 3 }]);
    const command = ["mirror", "rollback", "--topics", topic];
    assertStringIncludes((await mirror.run(...command)).err, "later offsets shift");
    assertEquals(await stateOf(pair, topic), "promoted");
    await mirror.succeed(...command, "--execute");
    await assertCopied(pair, topic, 4);
    assertEquals([...(await committedOffsets(source.client, "g")).values()], [
      { topic, partition: 0, offset: 4, leaderEpoch: null, metadata: "m" },
    ]);
    assertEquals((await shareOffsets(source.client, "queue"))[0].startOffset, 2);
    await write(source, topic, "f");
    await commit(source, "g", topic, 5);
    await mirror.succeed(...command, "--execute");
    assertEquals(await committed(source, "g", topic), 5);
  },

  async "a run that another one overtakes writes no duplicate"(pair, topic) {
    await write(pair.mirror, topic, ...[..."cdefghij"].map((letter) => letter.repeat(140_000)));
    using slow = intercept(pair, beforeFirst("Produce", () => rollBack(pair, topic)));
    assertEquals((await rollBack(slow, topic)).blockers, []);
    await assertCopied(pair, topic, 10);
  },

  async "a transaction that starts just before the change of state is awaited"(pair, topic) {
    let producer: TransactionalProducer;
    const start = async () => producer = await openTransaction(pair.mirror, topic, "c");
    using sides = intercept(pair, beforeFirst("IncrementalAlterConfigs", start));
    const rollback = rollBack(sides, topic);
    await until(async () => await stateOf(pair, topic) === "rolled-back");
    await producer!.commit();
    assertEquals((await rollback).blockers, []);
    await assertCopied(pair, topic, 3);
  },

  async "another producer's record during the copy fails it and every rerun"(pair, topic) {
    using sides = intercept(pair, beforeFirst("Produce", () => write(pair.source, topic, "z")));
    for (const each of [sides, pair]) {
      assertFinding(
        (await rollBack(each, topic)).blockers,
        "another producer's record at offset 1",
      );
    }
  },

  async "deleted records block it, unless their Streams application consumed them"(pair, topic) {
    await write(pair.mirror, topic, "c", "d");
    await deleteRecords(pair.mirror.client, topic, [{ partition: 0, offset: 3 }]);
    await commit(pair.mirror, "unrelated", topic, 3);
    await assertRefused(pair, topic, "already deleted offsets 1 to 2");
    await commit(pair.mirror, "app", topic, 3);
    assertEquals((await rollBack(pair, topic)).blockers, []);
    assertEquals((await contents(pair.source, topic)).slice(1), await contents(pair.mirror, topic));
    assertEquals(await committed(pair.source, "app", topic), 1);
  },

  async "limits, open transactions and added partitions are refused before any change"(
    pair,
    topic,
  ) {
    for (const key of ["message.timestamp.before.max.ms", "max.message.bytes"]) {
      await writeConfigs(pair.source.client, topicResource(topic), [[key, "65"]]);
      await assertRefused(pair, topic, `${key}=65`);
    }
    await openTransaction(pair.mirror, topic, "c");
    await assertRefused(pair, topic, "open transaction at offset 2");
    await createPartitions(pair.mirror.client, topic, 2);
    await assertRefused(pair, topic, "2 partitions here and 1 in the source");
  },

  async "a source that was written after the promotion is refused"(pair, topic) {
    await write(pair.source, topic, "z");
    await assertRefused(pair, topic, "promoted at offset 1, but the source ends at 2");
  },

  async "it appends to a compacted topic only if no key has changed in both clusters"(pair, topic) {
    const { source, mirror } = pair;
    for (const { client } of [source, mirror]) {
      await writeConfigs(client, topicResource(topic), [["cleanup.policy", "compact"]]);
    }
    const command = ["mirror", "rollback", "--topics", topic, "--append"];
    await write(source, topic, "a2");
    await mirror.succeed(...command);
    await write(source, topic, "b2");
    const { blockers } = await rollBack(pair, topic, { appends: true });
    assertFinding(blockers, "1 key that both clusters have written since the promotion");
    assertEquals(await stateOf(pair, topic), "promoted");
    await mirror.succeed(...command, "--execute", "--overwrite-keys");
    await write(source, topic, "b3");
    await mirror.succeed(...command, "--execute");
    assertEquals((await contents(source, topic)).length, 5);
  },

  async "read-only permissions are refused before any change"(pair, topic) {
    await commit(pair.mirror, topic, topic, 2);
    const allow = (resourceType: number, operation: number) => ({
      resourceType,
      operation,
      resourceName: topic,
      patternType: PatternType.LITERAL,
      principal: "User:ANONYMOUS",
      host: "*",
      permissionType: PermissionType.ALLOW,
    });
    await createAcls(pair.source.client, [
      allow(ResourceType.TOPIC, AclOperation.READ),
      allow(ResourceType.TOPIC, AclOperation.DESCRIBE_CONFIGS),
      allow(ResourceType.GROUP, AclOperation.DESCRIBE),
    ]);
    await assertRefused(pair, topic, "grant it Write");
    await assertRefused(pair, topic, "Read on the group");
  },
};

Deno.test("mirror rollback", async (t) => {
  await using pair = await MirrorPair.start({
    source: {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "allow.everyone.if.no.acl.found": "true",
    },
  });
  const topics = Object.keys(CASES).map((_, i) => ({ name: `app-${i}-repartition` }));
  await addTopics(pair.source.client, topics);
  await Promise.all(topics.map(({ name }) => write(pair.source, name, "a")));
  await pair.startMirror("--without-acls");
  assertEquals((await promote(pair, null)).blockers, []);
  await Promise.all(topics.map(({ name }) => write(pair.mirror, name, "b")));
  for (const [i, [name, run]] of Object.entries(CASES).entries()) {
    await t.step(name, () => run(pair, topics[i].name));
  }
});
