import { PROTECT_INTERNAL_TOPICS, SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { type ErrorName, errorName, KafkaError } from "../../protocol/errors.ts";
import { DeleteTopicsRequest } from "../../protocol/messages/20_delete_topics.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { topicPrefix } from "../../storage/remote/layout.ts";
import { incarnationRecords } from "../image/incarnation.ts";
import { ConfigResourceType, configsOf } from "../image/metadata_image.ts";
import { ownershipOf } from "../image/mirror_ownership.ts";
import { readOnlyModeRecord } from "../image/read_only_mode.ts";
import { deletedTopicsOf } from "../image/topic_tombstones.ts";
import { usedSchemaIdsOf } from "../image/used_schema_ids.ts";
import { MirrorController } from "../testing/mirror_controller.ts";
import { idOf, requestOf, TestController } from "../testing/test_controller.ts";
import { deleteTopics } from "./delete_topics.ts";
import { UNLIMITED } from "./operation.ts";

/** The topic that the client may not delete. */
const DENIED = "denied";

interface TopicRef {
  readonly name?: string;
  readonly topicId?: string;
}

type Result = [name: string | null, topicId: string, error: ErrorName];

/** Deletes topics by name or ID. Results are sorted because their order is unspecified. */
function remove(cluster: TestController, ...topics: TopicRef[]): Result[] {
  const request = requestOf(DeleteTopicsRequest, {
    topics: topics.map(({ name = null, topicId = ZERO_UUID }) => ({ name, topicId })),
  });
  const { responses } = cluster.submit((context) =>
    deleteTopics(request, context, UNLIMITED, (name) => name !== DENIED)
  );
  return responses!.map(({ name, topicId, errorCode }): Result => [
    name ?? null,
    topicId ?? ZERO_UUID,
    errorName(errorCode!),
  ]).sort();
}

Deno.test("DeleteTopics: deletes topics and their configs by name or ID", () => {
  const cluster = new TestController();
  const a = cluster.createTopic("a", [[1]], { "retention.ms": "1" });
  const b = cluster.createTopic("b");
  cluster.createTopic("c");
  const before = cluster.records.length;
  assertEquals(remove(cluster, { name: "a" }, { topicId: b }), [["a", a, "NONE"], [
    "b",
    b,
    "NONE",
  ]]);
  assertEquals(cluster.records.slice(before).map(({ type }) => type), [
    "RemoveTopicRecord",
    "RemoveTopicRecord",
  ]);
  assertEquals([...cluster.image.topicsByName.keys()], ["c"]);
  assertEquals(configsOf(cluster.image, ConfigResourceType.TOPIC, "a").size, 0);
});

Deno.test("DeleteTopics: older request versions contain only names", () => {
  const cluster = new TestController();
  const a = cluster.createTopic("a");
  const request = requestOf(DeleteTopicsRequest, { topicNames: ["a", "b"] }, 5);
  const { responses } = cluster.submit((context) => deleteTopics(request, context));
  assertEquals(responses!.map(({ name, topicId, errorCode }) => [name, topicId, errorCode]), [
    ["b", ZERO_UUID, 3],
    ["a", a, 0],
  ]);
});

Deno.test("DeleteTopics: unknown names and unknown IDs return different errors", () => {
  const cluster = new TestController();
  const unknown = idOf(99);
  assertEquals(remove(cluster, { name: "none" }, { topicId: unknown }), [
    [null, unknown, "UNKNOWN_TOPIC_ID"],
    ["none", ZERO_UUID, "UNKNOWN_TOPIC_OR_PARTITION"],
  ]);
});

Deno.test("DeleteTopics: a topic must be specified exactly once, by name or ID", () => {
  const cluster = new TestController();
  const a = cluster.createTopic("a");
  assertEquals(remove(cluster, { name: "a", topicId: a }), [["a", a, "INVALID_REQUEST"]]);
  assertEquals(remove(cluster, {}), [[null, ZERO_UUID, "INVALID_REQUEST"]]);
  assertEquals(remove(cluster, { name: "a" }, { name: "a" }), [[
    "a",
    ZERO_UUID,
    "INVALID_REQUEST",
  ]]);
  assertEquals(remove(cluster, { topicId: a }, { topicId: a }), [[null, a, "INVALID_REQUEST"]]);
  assertEquals(remove(cluster, { topicId: a }, { name: "a" }), [["a", a, "INVALID_REQUEST"]]);
  assertEquals(remove(cluster, { topicId: a }, { topicId: a }, { name: "a" }), [
    [null, a, "INVALID_REQUEST"],
    ["a", a, "INVALID_REQUEST"],
  ]);
  assertEquals([...cluster.image.topicsByName.keys()], ["a"]);
});

Deno.test("DeleteTopics: topics succeed or fail independently", () => {
  const cluster = new TestController();
  const a = cluster.createTopic("a");
  assertEquals(remove(cluster, { name: "none" }, { name: "a" }), [
    ["a", a, "NONE"],
    ["none", ZERO_UUID, "UNKNOWN_TOPIC_OR_PARTITION"],
  ]);
  assertEquals(cluster.image.topicsById.size, 0);
});

Deno.test("DeleteTopics: a recreated topic gets a new ID", () => {
  const cluster = new TestController();
  const first = cluster.createTopic("a", [[1], [1]], { "retention.ms": "1" });
  remove(cluster, { name: "a" });
  const second = cluster.createTopic("a");
  assertEquals(first === second, false);
  assertEquals(cluster.image.topicsById.get(first), undefined);
  assertEquals(cluster.image.topicsByName.get("a")!.partitions.length, 1);
  assertEquals(configsOf(cluster.image, ConfigResourceType.TOPIC, "a").size, 0);
});

Deno.test("DeleteTopics: a denied topic keeps its metadata and its remote data, and its ID reveals no name", () => {
  const cluster = new TestController();
  cluster.apply(incarnationRecords({ lineage: "test", generation: 0 }));
  const [id, deniedId] = ["a", DENIED].map((name) => cluster.createTopic(name));
  assertEquals(remove(cluster, { name: "a" }, { name: DENIED }, { topicId: deniedId }), [
    [null, deniedId, "TOPIC_AUTHORIZATION_FAILED"],
    ["a", id, "NONE"],
    [DENIED, ZERO_UUID, "TOPIC_AUTHORIZATION_FAILED"],
  ]);
  assertEquals([...cluster.image.topicsByName.keys()], [DENIED]);
  const prefixes = [topicPrefix("a", id), topicPrefix(DENIED, deniedId)];
  assertEquals(prefixes.map(deletedTopicsOf(cluster.image)), [true, false]);
});

Deno.test("DeleteTopics: _schemas is deleted only without protection, and its IDs then count as unknown", () => {
  for (const [isProtected, error] of [[true, "POLICY_VIOLATION"], [false, "NONE"]] as const) {
    const cluster = new TestController({
      config: { [PROTECT_INTERNAL_TOPICS]: String(isProtected) },
    });
    cluster.apply(incarnationRecords({ lineage: "test", generation: 0 }));
    const id = cluster.createTopic(SCHEMAS_TOPIC);
    assertEquals(remove(cluster, { topicId: id }), [[SCHEMAS_TOPIC, id, error]]);
    assertEquals(usedSchemaIdsOf(cluster.image).isUnknown, !isProtected);
    assertEquals(deletedTopicsOf(cluster.image)(topicPrefix(SCHEMAS_TOPIC, id)), !isProtected);
  }
});

Deno.test("DeleteTopics: a mirror's copy of _schemas is unprotected, and is marked to be copied again", () => {
  const cluster = new MirrorController();
  cluster.config.setDynamic(new Map(), new Map([[PROTECT_INTERNAL_TOPICS, "true"]]));
  cluster.addMirrorTopic(SCHEMAS_TOPIC);
  assertEquals(remove(cluster, { name: SCHEMAS_TOPIC })[0][2], "NONE");
  assertEquals(ownershipOf(cluster.image)!.deleted, [SCHEMAS_TOPIC]);
  assertEquals(usedSchemaIdsOf(cluster.image).isUnknown, false);
});

Deno.test("DeleteTopics: a topic whose partitions exceed the mutation quota is kept", () => {
  const cluster = new TestController();
  cluster.createTopic("small");
  cluster.createTopic("large", [[1], [1]]);
  const request = requestOf(DeleteTopicsRequest, {
    topics: [{ name: "large" }, { name: "small" }],
  });
  const quota = (partitions: number) => {
    if (partitions > 1) throw new KafkaError("THROTTLING_QUOTA_EXCEEDED");
  };
  cluster.submit((context) => deleteTopics(request, context, quota));
  assertEquals([...cluster.image.topicsByName.keys()], ["large"]);
});

Deno.test("DeleteTopics: a read-only cluster deletes its own topics, but not imported ones", () => {
  const cluster = new TestController();
  for (const name of ["imported", "own"]) cluster.createTopic(name);
  const resource = { resourceType: ConfigResourceType.TOPIC, resourceName: "imported" };
  const config = { ...resource, name: "remote.storage.enable", value: "true" };
  cluster.apply([readOnlyModeRecord(), metadataRecord("ConfigRecord", 0, config)]);
  const results = remove(cluster, { name: "imported" }, { name: "own" });
  assertEquals(results.map(([, , error]) => error), ["POLICY_VIOLATION", "NONE"]);
});
