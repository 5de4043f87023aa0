import { mirrorSettingsRecords } from "../../../cluster/backup/snapshot_mirror.ts";
import { imageRecords } from "../../../cluster/image/image_records.ts";
import { MIRROR_OWNERSHIP_RESOURCE } from "../../../cluster/image/mirror_topics.ts";
import { usedSchemaIdsOf, usedSchemaIdsRecord } from "../../../cluster/image/used_schema_ids.ts";
import { mirrorChangeRecords } from "../../../cluster/mirror/transitions.ts";
import { isSecret } from "../../../cluster/remote_restore/checkpoint.ts";
import { onTopic } from "../../../cluster/testing/mirror_controller.ts";
import { MIRROR_SCHEMA_ID_MIN, NO_USED_IDS } from "../../../config/used_schema_ids.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { AclOperation, PatternType, PermissionType, ResourceType } from "../../../security/acl.ts";
import { type SourceAcl, sourceAclText } from "../../../security/mirrored_acls.ts";
import { ScriptedMetadata } from "../../../tests/support/mirror/scripted_metadata.ts";

/** Parses `PERMISSION USER OPERATION TYPE NAME`. A name that ends in `-` is a prefix. */
function acl(text: string): SourceAcl {
  const [permission, user, operation, type, resourceName] = text.split(" ");
  const code = (codes: Record<string, number>, name: string) => codes[name.toUpperCase()];
  return {
    resourceType: code(ResourceType, type),
    resourceName,
    patternType: resourceName.endsWith("-") ? PatternType.PREFIXED : PatternType.LITERAL,
    principal: `User:${user}`,
    host: "*",
    operation: code(AclOperation, operation),
    permissionType: code(PermissionType, permission),
  };
}

const teamAcls = (team: string, permission = "allow", user = team): SourceAcl[] =>
  [`topic ${team}-1`, `topic ${team}-`, `group ${team}`, `transactional_id ${team}-`]
    .map((resource) => acl(`${permission} ${user} all ${resource}`));

const A = teamAcls("a");
const B = teamAcls("b");
const texts = (acls: Iterable<SourceAcl>) => [...acls].map(sourceAclText).sort();
const topicsOf = ({ image }: ScriptedMetadata) => [...image.topicsByName.keys()].sort();

function assertAcls({ image }: ScriptedMetadata, expected: SourceAcl[]): void {
  assertEquals(texts(image.acls.values()), texts(expected));
}

async function twoTeams(...more: SourceAcl[]): Promise<ScriptedMetadata> {
  const mirror = new ScriptedMetadata();
  mirror.topics.set("a-1", { id: 1 }).set("b-1", { id: 2 });
  mirror.acls = [...A, ...B, ...more];
  await mirror.poll();
  return mirror;
}

async function promote(mirror: ScriptedMetadata, name: string, isForced = false): Promise<void> {
  mirror.change(name, { kind: "seal", isForced });
  if (!isForced) await mirror.poll();
  mirror.change(name, { kind: "promote", endOffsets: [0] });
}

const LAST_STEPS: Record<string, (mirror: ScriptedMetadata) => unknown> = {
  "a promotion": (mirror) => promote(mirror, "b-1"),
  "a forced promotion": (mirror) => promote(mirror, "b-1", true),
  "a promotion by an older controller": (mirror) => {
    for (const kind of ["seal", "promote"] as const) {
      const { revision } = mirror.mirrorTopic("b-1")!;
      const action = { kind, isForced: true, endOffsets: [0] };
      mirror.apply(mirrorChangeRecords(mirror.image, { topic: "b-1", revision, action }));
    }
  },
  "the deletion of an excluded topic": (mirror) => {
    mirror.configure({ exclude: "b-1" });
    mirror.deleteTopic("b-1");
    return mirror.poll();
  },
};

for (const [name, lastStep] of Object.entries(LAST_STEPS)) {
  Deno.test(`ownership: a cutover by ${name} lasts until the next start`, async () => {
    const mirror = await twoTeams();
    await promote(mirror, "a-1");
    await lastStep(mirror);
    for (const topic of topicsOf(mirror)) mirror.deleteTopic(topic);
    assertEquals(B.map((each) => mirror.deleteAcl(each)), B.map(() => "NONE"));
    mirror.topics.set("later", { id: 3 });
    mirror.acls = [...B, acl("deny * write topic *")];
    assertEquals([await mirror.poll(), topicsOf(mirror)], [[], []]);
    assertAcls(mirror, A);
    mirror.configure({ include: "later|a-1" });
    await mirror.poll();
    assertEquals(topicsOf(mirror), ["a-1", "later"]);
    assert(!texts(mirror.image.acls.values()).some((text) => text.includes("User:b")));
  });
}

Deno.test("ownership: a poll that overlaps the cutover creates no topic", async () => {
  const mirror = await twoTeams();
  await promote(mirror, "a-1");
  mirror.topics.set("later", { id: 3 });
  mirror.beforeRequest = (api) => {
    if (api === "DescribeConfigs") mirror.change("b-1", { kind: "seal", isForced: true });
  };
  await mirror.poll();
  assertEquals(topicsOf(mirror), ["a-1", "b-1"]);
});

Deno.test("ownership: in a staged migration, only unpromoted topics return after a deletion", async () => {
  const mirror = await twoTeams();
  await promote(mirror, "a-1");
  for (const topic of topicsOf(mirror)) mirror.deleteTopic(topic);
  mirror.configure({ throttleBytesPerSecond: 1 });
  assertEquals([await mirror.poll(), topicsOf(mirror)], [[], ["b-1"]]);
  mirror.createTopic("a-1");
  assertEquals(await mirror.poll(), []);
});

Deno.test("ownership: a rollback returns its topics, and the last one ends the cutover", async () => {
  const mirror = await twoTeams();
  for (const topic of topicsOf(mirror)) await promote(mirror, topic);
  const added = acl("deny c read topic b-1");
  mirror.topics.set("later", { id: 3 });
  mirror.acls = [...B, added];
  mirror.change("b-1", { kind: "roll-back" });
  mirror.deleteTopic("b-1");
  assertEquals([await mirror.poll(), topicsOf(mirror)], [[], ["a-1", "b-1"]]);
  assertAcls(mirror, [...A, ...B, added]);
  mirror.change("a-1", { kind: "roll-back" });
  assertEquals([await mirror.poll(), topicsOf(mirror)], [[], ["a-1", "b-1", "later"]]);
  assertAcls(mirror, mirror.acls);
});

Deno.test("ownership: the source changes the ACLs of a team only until it moves", async () => {
  const mirror = await twoTeams();
  await promote(mirror, "a-1");
  mirror.acls = [...teamAcls("a", "deny"), ...teamAcls("b", "deny")];
  assertEquals(await mirror.poll(), []);
  mirror.acls.push(...teamAcls("a", "deny", "*"), acl("deny * write topic *"));
  await mirror.poll();
  assertAcls(mirror, [...A, ...teamAcls("b", "deny")]);
});

Deno.test("ownership: a shared ACL changes only for unpromoted topics, and the difference is reported", async () => {
  const shared = acl("allow c read topic *");
  const mirror = await twoTeams(shared);
  await promote(mirror, "a-1");
  mirror.topics.set("b-2", { id: 3 });
  const group = acl("allow c read group c");
  mirror.acls.push(acl("deny d read topic *"), group);
  assertEquals(await mirror.poll(), ["shared ACLs"]);
  const literals = ["b-1", "b-2"].map((name) => acl(`deny d read topic ${name}`));
  assertAcls(mirror, [...A, ...B, shared, group, ...literals]);
  mirror.acls = [...B, group];
  assertEquals(await mirror.poll(), []);
  assertAcls(mirror, [...A, ...B, acl("allow c read topic a-1"), group]);
});

Deno.test("ownership: a revoked shared ALLOW remains only for promoted and local topics", async () => {
  for (const pattern of ["*", "s-"]) {
    const [revoked, takenOver] = ["c", "d"].map((user) =>
      acl(`allow ${user} read topic ${pattern}`)
    );
    const deny = acl(`deny e read topic ${pattern}`);
    const mirror = new ScriptedMetadata();
    mirror.topics.set("s-1", { id: 1 }).set("s-2", { id: 2 });
    mirror.acls = [revoked, takenOver, deny];
    await mirror.poll();
    await promote(mirror, "s-1");
    mirror.createTopic("s-local");
    mirror.createAcl(takenOver);
    // This DENY cannot be copied, which must delay neither the revocation nor its replacement.
    mirror.acls = [{ ...acl("deny f read topic s-2"), host: "10.0.0.0/99" }];
    assertEquals(await mirror.poll(), ["shared ACLs", "acls"]);
    const literals = ["s-1", "s-local"].map((name) => acl(`allow c read topic ${name}`));
    assertAcls(mirror, [takenOver, deny, ...literals]);
    mirror.acls = [deny];
    assertEquals(await mirror.poll(), []);
    assertAcls(mirror, [takenOver, deny, ...literals]);
    mirror.change("s-1", { kind: "roll-back" });
    await mirror.poll();
    assertAcls(mirror, [takenOver, deny]);
  }
});

Deno.test("ownership: a copied ACL can be deleted only after it is taken over", async () => {
  const mirror = await twoTeams();
  for (const each of A) {
    assertEquals(mirror.deleteAcl(each), "POLICY_VIOLATION");
    mirror.createAcl(each);
    assertEquals(mirror.deleteAcl(each), "NONE");
  }
  await mirror.poll();
  assertAcls(mirror, B);
});

Deno.test("ownership: a start for the next team leaves the first team's ACLs alone", async () => {
  for (const includePrincipals of [null, "b", "User:b"]) {
    for (const stops of [false, true]) {
      const mirror = new ScriptedMetadata();
      mirror.configure({ include: "a-.*", includePrincipals: "a" });
      mirror.topics.set("a-1", { id: 1 }).set("b-1", { id: 2 });
      mirror.acls = [...A, ...B];
      await mirror.poll();
      assertAcls(mirror, A);
      await promote(mirror, "a-1");
      if (stops) mirror.stopMirror();
      for (const each of [A[0], A[2]]) mirror.deleteAcl(each);
      mirror.acls = [A[0], A[2], ...B, ...teamAcls("a", "deny")];
      mirror.configure({ include: "b-.*", includePrincipals });
      assertEquals(await mirror.poll(), []);
      assertAcls(mirror, [A[1], A[3], ...B]);
    }
  }
});

Deno.test("ownership: no sequence of commands and source changes undoes a local ACL change", async () => {
  const all = [...A, ...B, ...teamAcls("a", "deny", "*"), acl("allow b all topic *")];
  for (let seed = 1; seed <= 20; seed++) {
    const random = new SeededRandom(seed);
    const pick = <T>(items: T[]): T => items[Math.floor(random.fraction() * items.length)];
    const mirror = await twoTeams();
    const has = (each: SourceAcl) =>
      texts(mirror.image.acls.values()).includes(sourceAclText(each));
    const expected = new Map<SourceAcl, boolean>();
    for (let step = 0; step < 40; step++) {
      const each = pick(all);
      const topic = pick(["a-1", "b-1"]);
      const state = mirror.mirrorTopic(topic)?.state;
      await pick<() => unknown>([
        () => mirror.createAcl(each) === "NONE" && expected.set(each, true),
        () => has(each) && mirror.deleteAcl(each) === "NONE" && expected.set(each, false),
        () => mirror.acls = all.filter(() => pick([true, false])),
        () => state === "mirroring" && promote(mirror, topic, pick([true, false])),
        () => state === "promoted" && mirror.change(topic, { kind: "roll-back" }),
        () => mirror.deleteTopic(topic),
        () => mirror.configure(pick([{}, { copiesAcls: false }, { excludePrincipals: "a" }])),
      ])();
      if (pick([true, false])) await mirror.poll();
      for (const [changed, exists] of expected) assertEquals(has(changed), exists, `seed ${seed}`);
    }
  }
});

Deno.test("ownership: a config that the copy would restore cannot be changed", async () => {
  for (const [key, value] of [["takhin.mask.sources", "x"], ["takhin.encryption", "true"]]) {
    const mirror = await twoTeams();
    mirror.topics.set("a-1", { id: 1, configs: { [key]: value } });
    await mirror.poll();
    assertEquals(mirror.configsOf("a-1")[key], value);
    assertEquals(mirror.alter(onTopic("a-1"), [[key, null]]), "POLICY_VIOLATION");
    assertEquals(mirror.configsOf("a-1")[key], value);
  }
});

Deno.test("ownership: a tenant without Describe on the cluster promotes without a problem", async () => {
  const mirror = await twoTeams();
  mirror.aclError = ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
  mirror.configure({ copiesAcls: false });
  await promote(mirror, "a-1");
  assertEquals([await mirror.poll(), mirror.deleteAcl(B[0])], [[], "NONE"]);
});

Deno.test("ownership: a checkpoint without a key and a restore retain it", async () => {
  const mirror = await twoTeams();
  await promote(mirror, "a-1");
  mirror.deleteAcl(A[0]);
  const stored = [...imageRecords(mirror.image)].filter(({ type, data }) =>
    type === "ConfigRecord" && data.resourceName === MIRROR_OWNERSHIP_RESOURCE
  );
  assertEquals(mirrorSettingsRecords([], mirror.image), stored);
  assert(stored.length > 0 && !stored.some(isSecret));
});

Deno.test("ownership: a local ACL that is deleted between two mirrors is not copied", async () => {
  const mirror = new ScriptedMetadata();
  mirror.createAcl(A[0]);
  mirror.stopMirror();
  mirror.deleteAcl(A[0]);
  mirror.acls = A;
  mirror.configure({});
  await mirror.poll();
  assertAcls(mirror, A.slice(1));
});

Deno.test("ownership: a moved team retains its ACLs for topics that are not mirrored", async () => {
  for (const isRestarted of [false, true]) {
    const own = ["a all topic app-", "a all topic dlq", "* read topic app-"]
      .map((text) => acl(`allow ${text}`));
    const mirror = await twoTeams(...own, acl("allow a read topic later"));
    await promote(mirror, "a-1");
    if (isRestarted) {
      await promote(mirror, "b-1");
      mirror.configure({});
    }
    mirror.createTopic("app-changelog");
    mirror.topics.set("later", { id: 3 });
    const onNewTopic = acl("deny a write topic later");
    mirror.acls = [...B, onNewTopic, acl("deny a all topic app-")];
    assertEquals(await mirror.poll(), []);
    assertAcls(mirror, [...A, ...B, ...own, onNewTopic]);
    assertEquals(mirror.deleteAcl(own[0]), "NONE");
  }
});

Deno.test("ownership: after a full rollback, a deleted promoted topic retains only its literal ACLs", async () => {
  const mirror = await twoTeams(acl("allow c read topic *"), acl("allow * read group g"));
  for (const topic of topicsOf(mirror)) await promote(mirror, topic);
  mirror.deleteTopic("a-1");
  mirror.change("b-1", { kind: "roll-back" });
  mirror.deleteTopic("b-1");
  await mirror.poll();
  mirror.acls = B;
  assertEquals([await mirror.poll(), topicsOf(mirror)], [[], ["b-1"]]);
  assertAcls(mirror, [A[0], ...B]);
});

Deno.test("ownership: a new ALLOW is not copied without the DENY that restricts it", async () => {
  for (const [denied, allowed] of ["*b", "*c", "cc", "c*", "a*"]) {
    for (const [inner, outer] of [["s-1", "*"], ["s-1", "s-"], ["s-", "s-1"], ["s", "s"]]) {
      const mirror = await twoTeams(acl("allow c read topic *"));
      await promote(mirror, "a-1");
      const copied = [...mirror.acls, acl("allow b read group x"), acl("allow b delete group *")];
      const deny = acl(`deny ${denied} read group ${inner}`);
      mirror.acls = [...copied, deny, acl(`allow ${allowed} all group ${outer}`)];
      assertEquals(await mirror.poll(), ["shared ACLs"]);
      assertAcls(mirror, copied);
      mirror.createAcl(deny);
      assertEquals(await mirror.poll(), []);
      assertAcls(mirror, mirror.acls);
    }
  }
});

Deno.test("ownership: a new ALLOW does not wait for a DENY that cannot be added, because it matches nothing", async () => {
  const mirror = await twoTeams(acl("allow c read topic *"));
  await promote(mirror, "a-1");
  const copied = [...mirror.acls, acl("allow b all group s")];
  mirror.acls = [...copied, acl("deny * write group s")];
  await mirror.poll();
  assertAcls(mirror, copied);
});

Deno.test("ownership: a topic that is deleted just before the cutover is copied again", async () => {
  for (const isForced of [false, true]) {
    const mirror = await twoTeams();
    mirror.change("a-1", { kind: "seal", isForced: false });
    await mirror.poll();
    mirror.deleteTopic("b-1");
    if (isForced) mirror.change("a-1", { kind: "seal", isForced });
    mirror.change("a-1", { kind: "promote", endOffsets: [0] });
    assertEquals([await mirror.poll(), topicsOf(mirror)], [[], ["a-1", "b-1"]]);
  }
});

Deno.test("ownership: schema IDs jump once, also if an older release started the mirror", async () => {
  const mirror = await twoTeams();
  mirror.apply([usedSchemaIdsRecord(NO_USED_IDS)]);
  await mirror.poll();
  const { all } = usedSchemaIdsOf(mirror.image);
  assert(all > MIRROR_SCHEMA_ID_MIN);
  mirror.configure({});
  await promote(mirror, "a-1");
  mirror.change("a-1", { kind: "roll-back" });
  assertEquals(usedSchemaIdsOf(mirror.image).all, all);
});
