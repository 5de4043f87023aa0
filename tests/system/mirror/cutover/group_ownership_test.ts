import { createAcls } from "../../../../client/admin/acls.ts";
import { commitOffsets } from "../../../../client/admin/group_offsets.ts";
import { alterShareOffsets, shareOffsets } from "../../../../client/admin/share_groups.ts";
import { deleteTopics } from "../../../../client/admin/topics.ts";
import { readMirrorSettings, writeMirrorSettings } from "../../../../client/mirror/state.ts";
import { assertEquals, assertStringIncludes } from "../../../../lib/testing/assert.ts";
import { until } from "../../../../lib/testing/wait.ts";
import { ConsumerGroupHeartbeat } from "../../../../protocol/messages/68_consumer_group_heartbeat.ts";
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
  promote,
  rollBack,
  type Side,
  stateOf,
  write,
} from "../../../support/mirror/cutover.ts";
import { changeState } from "../../../support/mirror/direct_promotion.ts";
import { MirrorPair } from "../../../support/mirror/mirror_pair.ts";
import { addTopic, addTopics } from "../../../support/topics.ts";

function join({ client }: Side, groupId: string, topic: string, memberEpoch = 0): Promise<unknown> {
  return client.sendToCoordinator(groupId, ConsumerGroupHeartbeat, {
    groupId,
    memberId: "m".repeat(22),
    memberEpoch,
    subscribedTopicNames: [topic],
    rebalanceTimeoutMs: 300_000,
    topicPartitions: [],
  });
}

function deny({ client }: Side, resourceType: number, resourceName: string): Promise<unknown> {
  return createAcls(client, [{
    resourceType,
    resourceName,
    patternType: PatternType.LITERAL,
    principal: "User:*",
    host: "*",
    operation: AclOperation.ALL,
    permissionType: PermissionType.DENY,
  }]);
}

async function excludeGroups({ client }: Side, excludeGroups: string): Promise<void> {
  const settings = (await readMirrorSettings(client))!;
  await writeMirrorSettings(client, { ...settings, excludeGroups }, null);
}

/** Each case has its own topic with four records, and a group of that name whose offset 2 has been copied. */
const CASES: Record<string, (pair: MirrorPair, topic: string) => Promise<void>> = {
  async "a different offset blocks the promotion until it is deleted or accepted"(pair, topic) {
    const { source, mirror } = pair;
    await commit(source, "accepted", topic, 1);
    for (const group of [topic, "accepted"]) {
      await commitOffsets(mirror.client, group, [{ topic, partition: 0, offset: 4 }]);
    }
    for (const isDryRun of [true, false]) {
      const { blockers } = await promote(pair, [topic], { isDryRun });
      assertFinding(blockers, `takhin group delete ${topic}`);
      assertEquals(await stateOf(pair, topic), "mirroring");
    }
    await mirror.succeed("group", "delete", topic);
    assertEquals((await promote(pair, [topic], { acceptedGroups: ["accepted"] })).blockers, []);
    assertEquals(await committed(mirror, topic, topic), 2);
    assertEquals(await committed(mirror, "accepted", topic), 4);
  },

  async "a group that an earlier attempt has used blocks the next promotion"(pair, topic) {
    await promote(pair, [topic]);
    for (const epoch of [0, -1]) await join(pair.mirror, topic, topic, epoch);
    await rollBack(pair, topic);
    await deleteTopics(pair.mirror.client, [topic]);
    await until(async () => await stateOf(pair, topic) === "mirroring");
    assertFinding((await promote(pair, [topic])).blockers, `takhin group delete ${topic}`);
    await pair.mirror.succeed("group", "delete", topic);
    assertEquals((await promote(pair, [topic])).blockers, []);
    assertEquals(await committed(pair.mirror, topic, topic), 2);
  },

  async "offsets that would be copied again cannot be deleted"(pair, topic) {
    for (const args of [["delete"], ["delete-offsets", "--topic", topic, "--execute"]]) {
      assertStringIncludes(
        (await pair.mirror.run("group", ...args, topic)).err,
        "--exclude-groups",
      );
    }
    await promote(pair, [topic]);
    await pair.mirror.succeed("group", "delete", topic);
  },

  async "a rollback never replaces a commit with an older copy"(pair, topic) {
    const { source, mirror } = pair;
    const cases = [null, 0, 3, 5].flatMap((here) =>
      [null, 1, 4].map((there) => ({ here, there, group: `${here}-${there}` }))
    );
    for (const { group } of cases) await commit(source, group, topic, 2);
    const resetShare = (offset: number) =>
      alterShareOffsets(source.client, "share", [{ topic, partition: 0, offset }]);
    await resetShare(2);
    await promote(pair, [topic]);
    await write(mirror, topic, "e");
    await resetShare(1);
    for (const { group, here, there } of cases) {
      if (here !== null) await commit(mirror, group, topic, here);
      if (there !== null) await commit(source, group, topic, there);
    }
    const { warnings } = await rollBack(pair, topic);
    assertEquals(
      await Promise.all(cases.map(({ group }) => committed(source, group, topic))),
      [[2, 1, 4], [0, 1, 4], [3, 1, 4], [5, 1, 5]].flat(),
    );
    assertEquals((await shareOffsets(source.client, "share"))[0].startOffset, 1);
    assertFinding(warnings, `group:null-4: it keeps offset 4 of ${topic}-0`);
    for (const { group } of cases) await commit(source, group, topic, 2);
    assertEquals((await rollBack(pair, topic)).groups, []);
  },

  async "a commit in the source during the copy of the records is not replaced"(pair, topic) {
    await promote(pair, [topic]);
    await write(pair.mirror, topic, "e");
    await commit(pair.mirror, topic, topic, 3);
    using sides = intercept(
      pair,
      beforeFirst("Produce", () => commit(pair.source, topic, topic, 4)),
    );
    assertFinding((await rollBack(sides, topic)).blockers, "has just committed");
    assertEquals((await rollBack(pair, topic)).blockers, []);
    assertEquals(await committed(pair.source, topic, topic), 4);
  },

  async "a rerun after an interruption still applies a reset that was made here"(pair, topic) {
    await promote(pair, [topic]);
    await commit(pair.mirror, topic, topic, 1);
    await changeState(pair.mirror.client, topic, { kind: "roll-back" });
    assertEquals((await rollBack(pair, topic)).blockers, []);
    assertEquals(await committed(pair.source, topic, topic), 1);
  },

  async "a rollback appends after stray records once, and no group skips one"(pair, topic) {
    const { source, mirror } = pair;
    await promote(pair, [topic]);
    await write(mirror, topic, "e", "f");
    for (const group of [topic, "reader"]) await commit(mirror, group, topic, 5);
    await write(source, topic, "y");
    assertFinding((await rollBack(pair, topic)).blockers, "--append");
    using sides = intercept(pair, beforeFirst("Produce", () => write(source, topic, "z")));
    assertFinding((await rollBack(sides, topic, { appends: true })).blockers, "--append");
    await commit(source, "reader", topic, 6);
    for (let run = 0; run < 2; run++) {
      await mirror.succeed("mirror", "rollback", "--topics", topic, "--append", "--execute");
      assertEquals((await contents(source, topic)).toSpliced(4, 2), await contents(mirror, topic));
      assertEquals(await committed(source, topic, topic), 4);
      assertEquals(await committed(source, "reader", topic), 7);
    }
  },

  async "an excluded group is not copied, awaited or rolled back"(pair, topic) {
    const { source, mirror } = pair;
    await excludeGroups(mirror, "other");
    await commit(source, "other", topic, 1);
    await join(source, "other", topic);
    assertEquals((await promote(pair, [topic], { timeoutMs: 0 })).blockers, []);
    assertEquals(await committed(mirror, "other", topic), undefined);
    await commit(mirror, "other", topic, 3);
    assertFinding((await rollBack(pair, topic)).warnings, "group:other: it is omitted");
    assertEquals(await committed(source, "other", topic), 1);
  },

  async "a group that was excluded after its copy blocks the promotion, and is rolled back"(
    pair,
    topic,
  ) {
    await excludeGroups(pair.mirror, topic);
    assertFinding((await promote(pair, [topic])).blockers, `--accept-group-offsets ${topic}`);
    assertEquals((await promote(pair, [topic], { acceptedGroups: [topic] })).blockers, []);
    await commit(pair.mirror, topic, topic, 3);
    await rollBack(pair, topic);
    assertEquals(await committed(pair.source, topic, topic), 3);
  },

  async "a group that the source has deleted is a warning, and a rollback does not recreate it"(
    pair,
    topic,
  ) {
    await pair.source.succeed("group", "delete", topic);
    assertFinding((await promote(pair, [topic])).warnings, "no longer lists");
    await commit(pair.mirror, "restarted", topic, 3);
    assertFinding((await rollBack(pair, topic)).warnings, `group:${topic}: it has no offset`);
    assertEquals(await committed(pair.source, topic, topic), undefined);
    await pair.source.succeed("group", "delete", "restarted");
    assertEquals((await rollBack(pair, topic)).groups, []);
  },

  async "an unrelated group that the source denies is only a warning"(pair, topic) {
    await addTopic(pair.source.client, "foreign");
    await join(pair.source, "secret", "foreign");
    await deny(pair.source, ResourceType.GROUP, "secret");
    const { blockers, warnings } = await promote(pair, [topic]);
    assertEquals(blockers, []);
    assertFinding(warnings, "secret");
    assertEquals((await rollBack(pair, topic)).blockers, []);
  },

  async "a denied group that has been copied blocks the promotion"(pair, topic) {
    await join(pair.source, topic, topic);
    await deny(pair.source, ResourceType.GROUP, topic);
    assertFinding((await promote(pair, [topic], { timeoutMs: 0 })).blockers, `group:${topic}`);
  },

  async "a tenant needs no access to the cluster"(pair, topic) {
    await deny(pair.source, ResourceType.CLUSTER, "kafka-cluster");
    await commit(pair.source, topic, topic, 3);
    assertEquals((await promote(pair, [topic])).blockers, []);
    assertEquals(await committed(pair.mirror, topic, topic), 3);
    await write(pair.mirror, topic, "e");
    await commit(pair.mirror, topic, topic, 5);
    assertEquals((await rollBack(pair, topic)).blockers, []);
    assertEquals(await committed(pair.source, topic, topic), 5);
  },
};

Deno.test("mirror cutover of groups", async (t) => {
  await using pair = await MirrorPair.start({
    source: {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "allow.everyone.if.no.acl.found": "true",
    },
  });
  const topics = Object.keys(CASES).map((_, i) => ({ name: `t${i}` }));
  await addTopics(pair.source.client, topics);
  for (const { name } of topics) {
    await write(pair.source, name, ..."abcd");
    await commit(pair.source, name, name, 2);
  }
  await pair.startMirror("--without-acls");
  await pair.caughtUp();
  for (const [i, [name, run]] of Object.entries(CASES).entries()) {
    const topic = topics[i].name;
    await until(async () => await committed(pair.mirror, topic, topic) === 2);
    await t.step(name, () => run(pair, topic));
  }
});

Deno.test("a rollback after `mirror stop` applies a reset, and warns if an offset's origin is unknown", async () => {
  await using pair = await MirrorPair.start();
  const { source, mirror } = pair;
  await addTopic(source.client, "t");
  await write(source, "t", ..."abcd");
  await commit(source, "reset", "t", 2);
  await pair.startMirror();
  await pair.caughtUp();
  assertEquals((await promote(pair, ["t"])).blockers, []);
  await mirror.succeed("mirror", "stop");
  await commit(mirror, "reset", "t", 1);
  await commitOffsets(mirror.client, "unknown", [{ topic: "t", partition: 0, offset: 3 }]);
  await commit(source, "unknown", "t", 1);
  await pair.startMirror("--exclude", "t");
  const { blockers, warnings } = await rollBack(pair, "t");
  assertEquals(blockers, []);
  assertEquals(await committed(source, "reset", "t"), 1);
  assertFinding(warnings, "group:unknown: its offset 1 of t-0");
});
