import { idOf } from "../../../cluster/testing/test_controller.ts";
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { metadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { AclOperation, PatternType, PermissionType, ResourceType } from "../../../security/acl.ts";
import {
  isCopiedAcl,
  isDeny,
  type SourceAcl,
  sourceAclText,
} from "../../../security/mirrored_acls.ts";
import { ScriptedMetadata } from "../../../tests/support/mirror/scripted_metadata.ts";
import { PollAbandoned } from "./metadata_poll.ts";

const ALLOW: SourceAcl = {
  resourceType: ResourceType.TOPIC,
  resourceName: "t",
  patternType: PatternType.LITERAL,
  principal: "User:a",
  host: "*",
  operation: AclOperation.READ,
  permissionType: PermissionType.ALLOW,
};
const DENY: SourceAcl = { ...ALLOW, permissionType: PermissionType.DENY, host: "10.0.0.0/8" };
const INHERITED = { "retention.ms": "77" };

async function mirroring(): Promise<ScriptedMetadata> {
  const mirror = new ScriptedMetadata();
  mirror.topics.set("t", { id: 1 });
  assertEquals(await mirror.poll(), []);
  return mirror;
}

function before(mirror: ScriptedMetadata, api: string, run: () => void): void {
  mirror.beforeRequest = (name) => {
    if (name !== api) return;
    mirror.beforeRequest = () => {};
    run();
  };
}

Deno.test("metadata poll: partitions and configs follow the source, and an idle poll writes nothing", async () => {
  const mirror = new ScriptedMetadata();
  mirror.topics.set("t", { id: 1, partitions: 3, configs: { "segment.ms": "9000" } });
  await mirror.poll();
  assertEquals(mirror.configsOf("t"), { ...INHERITED, "segment.ms": "9000" });
  assert(mirror.image.topicsByName.get("t")!.id !== idOf(1));
  mirror.topics.set("t", { id: 1, partitions: 4 });
  mirror.configure({ include: "other" });
  await mirror.poll();
  assertEquals(mirror.configsOf("t"), INHERITED);
  assertEquals([0, 3].map((index) => mirror.partition("t", index).leaderEpoch), [
    1_000_002,
    1_000_002,
  ]);
  const { length } = mirror.records;
  await mirror.poll();
  assertEquals(mirror.records.length, length);
});

Deno.test("metadata poll: a topic fails only if all brokers twice report it as deleted", async () => {
  const { UNKNOWN_TOPIC_OR_PARTITION: unknown, TOPIC_AUTHORIZATION_FAILED, LEADER_NOT_AVAILABLE } =
    ErrorCode;
  const views = [
    ErrorCode.NONE,
    unknown,
    TOPIC_AUTHORIZATION_FAILED,
    LEADER_NOT_AVAILABLE,
    "down",
  ] as const;
  for (const pair of views.flatMap((first) => views.map((second) => [first, second]))) {
    const mirror = await mirroring();
    pair.forEach((view, i) =>
      view === "down" ? mirror.downBrokers.add(i + 1) : mirror.topicErrors.set(i + 1, view)
    );
    await mirror.poll();
    assertEquals(mirror.mirrorTopic("t")!.state, "mirroring");
    await mirror.poll();
    const isDeleted = pair.every((view) => view === unknown);
    assertEquals(mirror.mirrorTopic("t")!.state, isDeleted ? "failed" : "mirroring", pair.join());
  }
});

Deno.test("metadata poll: a recreated topic fails, and its configs never reach the old records", async () => {
  const mirror = await mirroring();
  before(
    mirror,
    "DescribeConfigs",
    () => mirror.topics.set("t", { id: 2, configs: { "cleanup.policy": "compact" } }),
  );
  for (let i = 0; i < 3; i++) await mirror.poll();
  assertEquals([mirror.mirrorTopic("t")!.state, mirror.configsOf("t")], ["failed", INHERITED]);
});

Deno.test("metadata poll: a topic that cannot be created is reported, and delays no other topic", async () => {
  const mirror = await mirroring();
  mirror.createTopic("local");
  mirror.createTopic("a.b");
  for (const name of ["local", "a_b", "../x", "ok", "__consumer_offsets"]) {
    mirror.topics.set(name, { id: 2 });
  }
  mirror.topics.set("secret", { id: 3, configs: { "takhin.encryption": "true" } });
  mirror.acls = [{ ...ALLOW, resourceName: "local" }];
  assertEquals(await mirror.poll(), ["../x", "a_b", "local", "secret"]);
  assertEquals([...mirror.image.topicsByName.keys()].sort(), ["a.b", "local", "ok", "t"]);
  assertEquals([mirror.configsOf("local"), mirror.image.acls.size], [{}, 0]);
  mirror.configure({ include: "t" });
  assertEquals(await mirror.poll(), []);
});

Deno.test("metadata poll: copied ACLs equal the last complete listing, DENY first, and local ACLs stay", async () => {
  const mirror = await mirroring();
  mirror.apply([metadataRecord("AccessControlEntryRecord", 0, { ...ALLOW, id: idOf(5) })]);
  const { TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID } = ResourceType;
  const all = [TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID].flatMap((resourceType) =>
    [ALLOW, DENY].map((acl) => ({ ...acl, resourceType }))
  );
  const errors = [0, 0, ErrorCode.CLUSTER_AUTHORIZATION_FAILED, ErrorCode.SECURITY_DISABLED];
  const random = new SeededRandom(1);
  let expected = [ALLOW];
  for (let round = 0; round < 60; round++) {
    mirror.acls = all.filter(() => random.fraction() < 0.5);
    mirror.aclError = errors[round % errors.length];
    if (mirror.aclError === 0) expected = [ALLOW, ...mirror.acls.filter(isCopiedAcl)];
    const start = mirror.records.length;
    await mirror.poll();
    assertEquals(
      [...mirror.image.acls.values()].map(sourceAclText).sort(),
      [...new Set(expected.map(sourceAclText))].sort(),
    );
    const allows = mirror.records.slice(start).flatMap((record) =>
      record.type === "AccessControlEntryRecord" ? [!isDeny(record.data)] : []
    );
    assertEquals(allows, allows.toSorted());
  }
});

Deno.test("metadata poll: no ALLOW is copied while a DENY is unsupported", async () => {
  const mirror = await mirroring();
  mirror.acls = [ALLOW, { ...DENY, operation: 99 }];
  assertEquals([await mirror.poll(), mirror.image.acls.size], [["acls"], 0]);
});

Deno.test("metadata poll: the final copy needs configs and ACLs that were read after the seal", async () => {
  const mirror = await mirroring();
  before(mirror, "DescribeConfigs", () => mirror.change("t", { kind: "seal", isForced: false }));
  for (
    const [error, isFinal] of [[0, false], [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, false], [
      0,
      true,
    ]] as const
  ) {
    mirror.aclError = error;
    await mirror.poll();
    assertEquals(mirror.mirrorTopic("t")!.hasFinalMetadata, isFinal);
  }
});

Deno.test("metadata poll: responses that arrive after a promotion change nothing", async () => {
  const mirror = await mirroring();
  mirror.topics.set("t", { id: 1, partitions: 2, configs: { "retention.ms": "1" } });
  mirror.acls = [DENY];
  before(mirror, "DescribeAcls", () => {
    mirror.change("t", { kind: "seal", isForced: true });
    mirror.change("t", { kind: "promote", endOffsets: [0] });
  });
  await mirror.poll();
  assertEquals([mirror.configsOf("t"), mirror.image.acls.size], [INHERITED, 0]);
  mirror.downBrokers.add(1);
  assertEquals(await mirror.poll(), []);
});

Deno.test("metadata poll: a topic that is excluded during the poll is not created", async () => {
  const mirror = await mirroring();
  mirror.topics.set("new", { id: 2 });
  before(mirror, "DescribeConfigs", () => mirror.configure({ exclude: ".*" }));
  await assertRejects(() => mirror.poll(), PollAbandoned);
  assertEquals(mirror.mirrorTopic("new"), null);
});

Deno.test("metadata poll: many topics are created with few requests, and refreshed in turns", async () => {
  const mirror = new ScriptedMetadata();
  const names = Array.from({ length: 1_100 }, (_, i) => `t.${i}`);
  names.forEach((name, i) => mirror.topics.set(name, { id: i + 1 }));
  await mirror.poll();
  assertEquals(mirror.image.topicsByName.size, names.length);
  assert(mirror.requestCount < 20);
  names.forEach((name, i) =>
    mirror.topics.set(name, { id: i + 1, configs: { "retention.ms": "1" } })
  );
  for (const expected of [550, 1_100]) {
    await mirror.poll();
    assertEquals(
      names.filter((name) => mirror.configsOf(name)["retention.ms"] === "1").length,
      expected,
    );
  }
});

Deno.test("metadata poll: a new topic waits until the ACLs are copied, and existing topics are updated", async () => {
  for (const isListed of [false, true]) {
    const mirror = await mirroring();
    mirror.topics.set("t", { id: 1, partitions: 2 }).set("new", { id: 2 });
    if (isListed) mirror.acls = [{ ...DENY, resourceName: "new", operation: 99 }];
    else mirror.aclError = ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
    assertEquals([await mirror.poll(), mirror.mirrorTopic("new")], [["acls", "new"], null]);
    assertEquals(mirror.image.topicsByName.get("t")!.partitions.length, 2);
    Object.assign(mirror, { acls: [], aclError: ErrorCode.NONE });
    assertEquals([await mirror.poll(), mirror.mirrorTopic("new")?.state], [[], "mirroring"]);
  }
});

Deno.test("metadata poll: a topic that exists only here gets no new ALLOW, and retains an earlier one", async () => {
  const mirror = await mirroring();
  const granted = () => [...mirror.image.acls.values()].map(({ resourceName }) => resourceName);
  mirror.createTopic("payroll");
  mirror.acls = ["payroll", "planned"].map((resourceName) => ({ ...ALLOW, resourceName }));
  await mirror.poll();
  mirror.createTopic("planned");
  await mirror.poll();
  assertEquals(granted(), ["planned"]);
});
