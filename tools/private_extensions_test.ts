/** Keeps a rule for mixed clusters on everything that Apache Kafka does not know (ADR 78). */
import { existsSync } from "node:fs";
import { ConfigResourceType, EMPTY_IMAGE } from "../cluster/image/metadata_image.ts";
import { requireKafkaCanHonor, settingsKafkaCannotHonor } from "../cluster/mixed/rules.ts";
import { BROKER_CONFIGS } from "../config/broker/mod.ts";
import { BrokerConfig } from "../config/broker_config.ts";
import { GROUP_CONFIG_NAMES } from "../config/group_config.ts";
import { TOPIC_CONFIG_NAMES } from "../config/topic/topic_config.ts";
import { assert, assertEquals } from "../lib/testing/assert.ts";
import { KafkaError } from "../protocol/errors.ts";
import type { Migration } from "../protocol/node_report.ts";
import { readSourceFiles } from "./layers/import_graph.ts";

const ROOT = new URL("../", import.meta.url);
const PAGE = "docs/internals/replica-states.md";
const { BROKER, GROUP, TOPIC } = ConfigResourceType;

/** `start`: a node with it does not start. `mixed`, `open`: it cannot be stored in that state. */
type Rule = "allowed" | "start" | "mixed" | "open" | "start,open";

/** These affect only the node that has them, or only a feature that another rule refuses. */
const LOCAL_KEYS = `
  acks.fsync.enable
  audit.log audit.topic connect.address connect.enable connect.file.dirs connect.plugin.dirs
  connect.protected.paths connect.s3.role.locations connect.secret.dirs connect.secret.variables
  connect.worker.memory.bytes connect.workers.max coordinator.state.max.bytes encryption.keys
  encryption.keys.file export.role grpc.address health.address http.address http.auth http.names
  http.logout.url http.origins http.principal.claim http.proxies http.proxy.headers
  http.roles.claim http.roles.mapping identity.file initial.release.version
  log.dir.io.timeout.ms log.dir.reserve.bytes log.file log.file.bytes.max log.files.max log.format
  log.level log.scrub.bytes.per.second log.scrub.interval.ms log.writeback.backlog.ms
  mask.exempt.connectors mask.exempt.role metadata.state.max.bytes metrics.address
  metrics.series.max partition.state.max.bytes proxy.address proxy.url reassignment.operation
  registry.address registry.state.max.bytes remote.abandon.kafka.segments remote.addressing.style
  remote.cache.bytes remote.credentials remote.endpoint remote.lag.ms remote.new.topics
  remote.read.only remote.region
  remote.sse.algorithm remote.sse.kms.key.id remote.storage.class remote.takeover.generation
  sasl.disconnect.revoked sasl.jwks.grace.ms shutdown.redirect.ms slow.broker.demotion.enable
  tokens.per.owner.max transaction.blocked.ms transactional.id.min.idle.ms`;

const MIRROR_KEYS = `
  mirror.acls.enable mirror.credentials mirror.exclude mirror.groups.exclude mirror.groups.include
  mirror.include mirror.principals.exclude mirror.principals.include mirror.source
  mirror.source.cluster.id mirror.throttled.rate`;

function rule(rule: Rule, keys: string, prefix = "takhin"): Record<string, Rule> {
  return Object.fromEntries(keys.trim().split(/\s+/).map((key) => [`${prefix}.${key}`, rule]));
}

interface ResourceRules {
  readonly type: number;
  /** All config keys of the resource type. */
  readonly declared: readonly string[];
  readonly rules: Record<string, Rule>;
}

const CONFIG_RULES: readonly ResourceRules[] = [
  {
    type: BROKER,
    declared: Object.keys(BROKER_CONFIGS),
    rules: {
      ...rule("allowed", LOCAL_KEYS),
      ...rule("open", MIRROR_KEYS),
      ...rule("start", "encryption.new.topics mask.fields remote.url"),
      ...rule("start,open", "internal.topics.protect"),
      ...rule("mixed", "reassignment.throttled.rate"),
    },
  },
  {
    type: TOPIC,
    declared: TOPIC_CONFIG_NAMES,
    rules: {
      ...rule("open", "encryption mask.sources remote.lag.ms schemas.first.id"),
      ...rule("open", "key.schema.validation key.subject.name.strategy", "confluent"),
      ...rule("open", "value.schema.validation value.subject.name.strategy", "confluent"),
    },
  },
  {
    type: GROUP,
    declared: GROUP_CONFIG_NAMES,
    rules: {
      ...rule("open", "share.retry.backoff.ms share.retry.backoff.max.ms"),
      ...rule("allowed", "deadletterqueue.owner"),
    },
  },
];

function isRefused(type: number, key: string, fields: Partial<Migration>, level = 33): boolean {
  const migration: Migration = { state: "open", nodes: [], kafkaNodes: [], ...fields };
  const image = { ...EMPTY_IMAGE, features: new Map([["metadata.version", level]]) };
  try {
    requireKafkaCanHonor(type, key, "true", { image, migration });
    return false;
  } catch (error) {
    assert(error instanceof KafkaError && error.detail?.startsWith(key), String(error));
    return true;
  }
}

function actualRule(type: number, key: string): string {
  const stopsStart = type === BROKER &&
    settingsKafkaCannotHonor(new BrokerConfig(new Map([[key, "true"]]))).length > 0;
  const rules = stopsStart ? ["start"] : [];
  if (isRefused(type, key, {})) rules.push("open");
  else if (isRefused(type, key, { kafkaNodes: [2] })) rules.push("mixed");
  assert(!isRefused(type, key, { state: "none" }) && !isRefused(type, key, { state: "finished" }));
  return rules.length === 0 ? "allowed" : rules.join();
}

Deno.test("every private config has a rule for mixed clusters, which the product enforces", () => {
  for (const { type, declared, rules } of CONFIG_RULES) {
    const keys = declared.filter((key) => /^(?:takhin|confluent)\./.test(key));
    const actual = Object.fromEntries(keys.map((key) => [key, actualRule(type, key)]));
    assertEquals(actual, rules, "decide in cluster/mixed/rules.ts, and list the result here");
  }
  assertEquals(actualRule(TOPIC, "remote.storage.enable"), "open");
  for (const key of ["max.decompressed.message.bytes", "errors.deadletterqueue.group.enable"]) {
    assertEquals(isRefused(TOPIC, key, {}, 21), true, `${key} at metadata.version 21`);
    assertEquals(isRefused(TOPIC, key, {}, 30), true, `${key} at metadata.version 30`);
    assertEquals(isRefused(TOPIC, key, {}, 33), false, `${key} at metadata.version 33`);
  }
});

const CORE = /^(?:protocol|raft|cluster|coordinator|broker|storage|peers|config)\//;
const TEST_CODE = /\/testing\/|_test\.ts$/;

/** Each captures the value that the page must name. Kafka assigns its tags from 0. */
const EXTENSIONS = [
  /(?:\btag:|_TAG =) (\d[\d_]{2,})/g,
  /_RESOURCE = "(-\d+)"/g,
  /"(takhin[-+A-Z][\w-]*)"/g,
  /"(takhin\.[a-z][a-z.]*)"/g,
];

interface TableRow {
  readonly extension: string;
  /** The file that implements it. */
  readonly code: string;
  readonly withKafka: string | undefined;
}

function tableRows(): TableRow[] {
  const page = Deno.readTextFileSync(new URL(PAGE, ROOT)).split("## Private extensions")[1];
  return page.split("\n").filter((line) => /^\|.*\.ts`/.test(line))
    .map((line) => line.split("|").slice(1, -1).map((cell) => cell.trim()))
    .map(([, extension, , code, withKafka]) => ({ extension, code, withKafka }));
}

Deno.test("every private tag, record and request is listed with its rule for mixed clusters", () => {
  const rows = tableRows();
  for (const { extension, code, withKafka } of rows) {
    assert(/^(?:Ignored|Refused|Rejected|Retained|Unused)\b/.test(withKafka ?? ""), extension);
    assert(existsSync(new URL(code.replaceAll("`", ""), ROOT)), code);
  }
  const listed = rows.map(({ extension }) => extension).join(" ");
  const prefixes = Array.from(listed.matchAll(/`(takhin\.[a-z.]+\.)`/g), ([, prefix]) => prefix);
  const declared = CONFIG_RULES.flatMap((each) => each.declared);
  const hasRule = (value: string) =>
    listed.includes(value) || declared.some((key) => [key, `${key}.`].includes(value)) ||
    prefixes.some((prefix) => value.startsWith(prefix));
  const files = readSourceFiles(ROOT).filter(({ path }) =>
    CORE.test(path) && !TEST_CODE.test(path)
  );
  const found = files.flatMap(({ path, text }) =>
    EXTENSIONS.flatMap((pattern) => [...text.matchAll(pattern)])
      .map(([, value]) => ({ path, value: value.replaceAll("_", "") }))
  );
  assert(
    ["10000", "-2", "takhin-repair"].every((each) => found.some(({ value }) => value === each)),
  );
  assertEquals(found.filter(({ value }) => !hasRule(value)), [], `add them to ${PAGE}`);
  const described = files.filter(({ text }) => /Takhin's (?:extension|addition)/.test(text));
  const unlisted = described.filter(({ path }) => !rows.some(({ code }) => code.includes(path)));
  assertEquals(unlisted.map(({ path }) => path), [], `add them to ${PAGE}`);
});
