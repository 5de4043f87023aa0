import { assert, assertEquals, assertStringIncludes } from "../../../../lib/testing/assert.ts";
import { createAcls } from "../../../../client/admin/acls.ts";
import { createPartitions, deleteTopics } from "../../../../client/admin/topics.ts";
import { changeMirrorTopics, readMirrorTopics } from "../../../../client/mirror/state.ts";
import { until } from "../../../../lib/testing/wait.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { JoinGroup } from "../../../../protocol/messages/11_join_group.ts";
import { ConsumerGroupHeartbeat } from "../../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { ShareGroupHeartbeat } from "../../../../protocol/messages/76_share_group_heartbeat.ts";
import {
  AclOperation,
  PatternType,
  PermissionType,
  ResourceType,
} from "../../../../security/acl.ts";
import { joinStreams } from "../../../support/group_fixtures.ts";
import {
  assertFinding,
  beforeFirst,
  commit,
  contents,
  intercept,
  openTransaction,
  promote,
  rollBack,
  stateOf,
  write,
} from "../../../support/mirror/cutover.ts";
import { MirrorPair } from "../../../support/mirror/mirror_pair.ts";
import { addTopic, addTopics } from "../../../support/topics.ts";

const CONFIGS = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
  "takhin.encryption.keys": `a=${new Uint8Array(32).fill(1).toBase64()}`,
};

/** Each case has its own encrypted topic with one record. */
const CASES: Record<string, (pair: MirrorPair, topic: string) => Promise<void>> = {
  async "verify passes with markers and an open transaction, and clears the flag"(pair, topic) {
    const { client } = pair.mirror;
    await (await openTransaction(pair.source, topic, "b")).abort();
    await openTransaction(pair.source, topic, "c");
    await pair.caughtUp();
    const read = async () => (await readMirrorTopics(client, [topic])).get(topic)!;
    const action = { kind: "flag-unverified", reason: "it lagged" } as const;
    await changeMirrorTopics(client, [{ topic, revision: (await read()).revision, action }]);
    await until(async () => (await read()).unverified !== null);
    await pair.mirror.succeed("mirror", "verify", "--all-topics");
    await until(async () => (await read()).unverified === null);
  },

  async "an open transaction blocks it; --force aborts it, and a later commit is divergence"(
    pair,
    topic,
  ) {
    const producer = await openTransaction(pair.source, topic, "b");
    await pair.caughtUp();
    const run = (...args: string[]) => pair.mirror.run("mirror", ...args, "--topics", topic);
    const refused = await run("promote", "--dry-run");
    assertEquals(refused.code, 1);
    assertStringIncludes(refused.err, "open transaction at offset 1");
    assertEquals(JSON.parse((await run("promote", "--force", "--json")).out).topics, [
      { name: topic, state: "promoted", endOffsets: [3], lag: 0, abortedTransactions: 1 },
    ]);
    await producer.commit();
    await until(async () => (await contents(pair.source, topic)).length === 2);
    assertStringIncludes((await run("verify")).err, "partition 0 differs at offset 2");
    assertFinding((await rollBack(pair, topic)).blockers, "diverged from the source at offset 1");
  },

  async "members of every group type block it, even before their assignment"(pair, topic) {
    const { client } = pair.source;
    await commit(pair.source, "classic", topic, 0);
    await client.sendToCoordinator("classic", JoinGroup, {
      groupId: "classic",
      sessionTimeoutMs: 300_000,
      rebalanceTimeoutMs: 300_000,
      protocolType: "consumer",
      protocols: [{ name: "range", metadata: new Uint8Array(0) }],
    }, 3);
    const member = { memberId: "m".repeat(22), memberEpoch: 0, subscribedTopicNames: [topic] };
    await client.request(ConsumerGroupHeartbeat, {
      ...member,
      groupId: "consumer",
      rebalanceTimeoutMs: 300_000,
      topicPartitions: [],
    });
    await client.request(ShareGroupHeartbeat, { ...member, groupId: "share" });
    await joinStreams(client, "streams", [topic], false);
    const { blockers } = await promote(pair, [topic], { timeoutMs: 0 });
    for (const group of ["classic", "consumer", "share", "streams"]) {
      assertFinding(blockers, `group ${group} has active members`);
    }
    assertEquals(await stateOf(pair, topic), "mirroring");
  },

  async "a late record or partition returns the topic to mirroring"(pair, topic) {
    const changes = [
      () => write(pair.source, topic, "b"),
      () => createPartitions(pair.source.client, topic, 2),
    ];
    for (const change of changes) {
      using sides = intercept(pair, beforeFirst("IncrementalAlterConfigs", change));
      assertFinding((await promote(sides, [topic])).blockers, "the source");
      assertEquals(await stateOf(pair, topic), "mirroring");
    }
  },

  async "a source topic that is denied or deleted after the final copy blocks it"(pair, topic) {
    const changes = {
      "denied": () => Promise.reject(new KafkaError("TOPIC_AUTHORIZATION_FAILED", "denied")),
      "no longer exists": () => deleteTopics(pair.source.client, [topic]),
    };
    for (const [expected, change] of Object.entries(changes)) {
      const lastCheck = beforeFirst(expected === "denied" ? "ListOffsets" : "ListGroups", change);
      let isSealed = false;
      using sides = intercept(pair, (apiName, send) => {
        isSealed ||= apiName === "IncrementalAlterConfigs";
        return isSealed ? lastCheck(apiName, send) : send();
      });
      assertFinding((await promote(sides, [topic])).blockers, expected);
      assert(["mirroring", "failed"].includes((await stateOf(pair, topic))!));
    }
    await promote(pair, [topic], { isForced: true });
  },

  async "a leader without a recent response from the source blocks it"(pair, topic) {
    using sides = intercept(pair, async (apiName, send) => {
      const response = await send();
      if (apiName !== "DescribeConfigs") return response;
      return JSON.parse(JSON.stringify(response).replace(/sourceAgeMs\\":/g, "$&99999"));
    });
    const { blockers } = await promote(sides, [topic], { idleMs: 1, timeoutMs: 0 });
    assertFinding(blockers, "no recent response from the source");
  },

  async "concurrent runs all succeed, and warn about a DENY that fenced the source"(pair, topic) {
    await createAcls(pair.source.client, [{
      resourceType: ResourceType.TOPIC,
      resourceName: topic,
      patternType: PatternType.LITERAL,
      principal: "User:app",
      host: "*",
      operation: AclOperation.WRITE,
      permissionType: PermissionType.DENY,
    }]);
    const runs = [0, 0, 50].map((idleMs) => promote(pair, [topic], { idleMs }));
    for (const { blockers, warnings } of await Promise.all(runs)) {
      assertEquals(blockers, []);
      assertFinding(warnings, "DENY ACL for WRITE by User:app");
    }
  },

  async "a recreated source topic with the same end blocks it and fails verify"(pair, topic) {
    await deleteTopics(pair.source.client, [topic]);
    await addTopic(pair.source.client, topic);
    await write(pair.source, topic, "z");
    assert((await promote(pair, [topic], { timeoutMs: 0 })).blockers.length > 0);
    const { code, err } = await pair.mirror.run("mirror", "verify", "--topics", topic);
    assertEquals([code, err.includes("recreated")], [1, true]);
    await promote(pair, [topic], { isForced: true });
  },

  async "--all-topics reports a selected topic that is not mirrored"(pair) {
    for (const { client } of [pair.mirror, pair.source]) await addTopic(client, "taken");
    const { blockers } = await promote(pair, null, { isDryRun: true });
    assertFinding(blockers, "taken: the source topic is selected but not mirrored");
    assertFinding((await promote(pair, ["taken"])).blockers, "not a mirror topic");
  },
};

Deno.test("mirror promote", async (t) => {
  await using pair = await MirrorPair.start({ source: CONFIGS, mirror: CONFIGS });
  const topics = Object.keys(CASES).map((_, i) => ({
    name: `t${i}`,
    configs: { "takhin.encryption": "true" },
  }));
  await addTopics(pair.source.client, topics);
  await Promise.all(topics.map(({ name }) => write(pair.source, name, "a")));
  await pair.startMirror();
  for (const [i, [name, run]] of Object.entries(CASES).entries()) {
    await t.step(name, () => run(pair, topics[i].name));
  }
});
