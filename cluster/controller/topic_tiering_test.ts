import { CONNECT_CONFIGS_TOPIC } from "../../config/internal_topics.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { errorName } from "../../protocol/errors.ts";
import { CreateTopicsRequest } from "../../protocol/messages/19_create_topics.ts";
import { applyRecords } from "../image/apply.ts";
import { imageRecords } from "../image/image_records.ts";
import { incarnationOf } from "../image/incarnation.ts";
import { ConfigResourceType, EMPTY_IMAGE } from "../image/metadata_image.ts";
import { tieredTopics } from "../image/tiered_topics.ts";
import { requestOf, TestController } from "../testing/test_controller.ts";
import { incrementalAlterConfigs, legacyAlterConfigs } from "./configs.ts";
import { firstIncarnationRecords } from "./topic_tiering.ts";
import { createTopics } from "./topics.ts";

type Configs = Record<string, string>;

const { BROKER, TOPIC } = ConfigResourceType;
const ENABLED = { "remote.log.storage.system.enable": "true", "takhin.audit.topic": "audit" };
const TIERED = { "remote.storage.enable": "true" };

const newCluster = (config: Configs) => new TestController({ brokers: [1], config });

function create(cluster: TestController, name: string, values: Configs = {}): string {
  const configs = Object.entries(values).map(([name, value]) => ({ name, value }));
  const request = requestOf(CreateTopicsRequest, {
    topics: [{ name, numPartitions: 1, replicationFactor: 1, configs }],
  });
  return errorName(
    cluster.submit((context) => createTopics(request, context)).topics![0].errorCode!,
  );
}

function alter(cluster: TestController, type: number, name: string, values: Configs): string {
  const operations = new Map(Object.entries(values).map(([key, set]) => [key, { set }]));
  const changes = [{ resource: { type, name }, operations }];
  return errorName(
    cluster.submit((context) => incrementalAlterConfigs(changes, context))[0].errorCode,
  );
}

const tieredNames = ({ image }: TestController) =>
  Array.from(tieredTopics(image), ({ name }) => name);

Deno.test("takhin.remote.new.topics tiers new topics, except internal ones and those that opt out", () => {
  const cases: [Configs, string[]][] = [
    [{ ...ENABLED, "takhin.remote.new.topics": "true" }, ["orders"]],
    [{ "takhin.remote.new.topics": "true" }, []],
    [ENABLED, []],
  ];
  for (const [config, expected] of cases) {
    const cluster = newCluster(config);
    for (const name of ["orders", "audit", "_schemas", "__consumer_offsets"]) {
      assertEquals(create(cluster, name), "NONE");
    }
    assertEquals(create(cluster, "local", { "remote.storage.enable": "false" }), "NONE");
    assertEquals(tieredNames(cluster), expected);
  }
});

Deno.test("the audit topic is the only internal topic that can be tiered", () => {
  const cluster = newCluster(ENABLED);
  for (
    const name of ["_schemas", "__consumer_offsets", "__transaction_state", CONNECT_CONFIGS_TOPIC]
  ) {
    assertEquals(create(cluster, name, TIERED), "INVALID_CONFIG");
    assertEquals(create(cluster, name), "NONE");
    assertEquals(alter(cluster, TOPIC, name, TIERED), "INVALID_CONFIG");
  }
  assertEquals(create(cluster, "audit", TIERED), "NONE");
});

Deno.test("log.cleanup.policy cannot become compact while a tiered topic inherits it", () => {
  const cluster = newCluster(ENABLED);
  const compact = { "log.cleanup.policy": "compact" };
  create(cluster, "orders", TIERED);
  assertEquals(alter(cluster, BROKER, "", compact), "INVALID_CONFIG");
  assertEquals(alter(cluster, TOPIC, "orders", { "cleanup.policy": "delete" }), "NONE");
  assertEquals(alter(cluster, BROKER, "", compact), "NONE");
});

Deno.test("the first incarnation is written once, only with a store, and survives a snapshot", () => {
  const activate = (cluster: TestController) => {
    cluster.submit((context) => ({ records: firstIncarnationRecords(context), response: null }));
    return incarnationOf(cluster.image);
  };
  assertEquals(activate(newCluster({})), null);
  const cluster = newCluster(ENABLED);
  const first = activate(cluster);
  assertEquals([first?.generation, first?.lineage.length], [0, 22]);
  assertEquals(activate(cluster), first);
  const { image } = applyRecords(EMPTY_IMAGE, [...imageRecords(cluster.image)], 0, 0);
  assertEquals(incarnationOf(image), first);
});

const BY_DEFAULT = { ...ENABLED, "takhin.remote.new.topics": "true" };

Deno.test("takhin.remote.new.topics accepts a retention below the inherited local retention", () => {
  for (const key of ["retention.ms", "retention.bytes"]) {
    for (const local of ["1000", "-1"]) {
      const cluster = newCluster({ ...BY_DEFAULT, [`log.local.${key}`]: local });
      assertEquals(create(cluster, "t", { [key]: "100" }), "NONE");
      assertEquals(alter(cluster, TOPIC, "t", { [key]: "10" }), "NONE");
      assertEquals(alter(cluster, TOPIC, "t", { [`local.${key}`]: "11" }), "INVALID_CONFIG");
    }
  }
});

Deno.test("takhin.remote.new.topics keeps a topic tiered if AlterConfigs omits the key", () => {
  const cluster = newCluster(BY_DEFAULT);
  create(cluster, "t");
  const cases = [["retention.ms", "1", ["t"]], [
    "remote.log.delete.on.disable",
    "true",
    [],
  ]] as const;
  for (const [key, set, tiered] of cases) {
    const changes = [{
      resource: { type: TOPIC, name: "t" },
      operations: new Map([[key, { set }]]),
    }];
    const [{ errorCode }] = cluster.submit((context) => legacyAlterConfigs(changes, context));
    assertEquals([errorName(errorCode), tieredNames(cluster)], ["NONE", [...tiered]]);
  }
});
