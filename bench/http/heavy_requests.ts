/** The most expensive requests to the schema registry, the REST proxy and the console. */
import { SCHEMA_TYPES } from "../../services/registry/schemas/parsed_schema.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { fillTopic } from "../loads/fill_topic.ts";
import { type Load, MIB } from "../parts/part.ts";
import type { HttpNode } from "./http_node.ts";
import { recordsPath, requireWritten, stream } from "./proxy_stream.ts";
import { schemaOfSize, schemaText, type StoredVersion, versionTag } from "./schema_texts.ts";

const VERSIONS = 2000;
const FIELDS = 50;
const LARGE_SCHEMA_BYTES = 670_000;
const OVERSIZED_SCHEMA_BYTES = 5_000_000;
const REFERENCES = 200;
/** Compiling a validator for this many definitions costs about as much as SchemaStore's largest. */
const DEFINITIONS = 400;
const CONSUMERS = 500;
const STREAMED_RECORDS = 50_000;
const SEARCHED_BYTES = 128 * MIB;
const SEARCH_POLL_MS = 100;

const V2 = { "content-type": "application/vnd.kafka.v2+json" };

/** Applies the run's scale factor. */
type Scale = (count: number) => number;
/** Does one unit of work. Each call has a new `tag`, so that no cache has the result. */
type Step = (tag: string) => Promise<unknown>;

export interface HeavyLoad extends Load {
  /** Does the unmeasured setup. */
  readonly prepare: (node: HttpNode, scale: Scale) => Promise<Step>;
}

/** The versions that must be in the registry before the workloads run: one subject per type. */
export const longHistories = (scale: Scale): StoredVersion[] =>
  SCHEMA_TYPES.flatMap((type) =>
    Array.from({ length: scale(VERSIONS) }, (_, i) => ({
      subject: type,
      version: i + 1,
      type,
      text: schemaText(type, FIELDS, versionTag(i)),
    }))
  );

const versionsPath = (subject: string) => `/registry/subjects/${subject}/versions`;

const nextVersions = (compatibility: string): HeavyLoad["prepare"] => async (node) => {
  for (const type of SCHEMA_TYPES) {
    await node.request(`/registry/config/${type}`, { method: "PUT", body: { compatibility } });
  }
  return async (tag) => {
    for (const schemaType of SCHEMA_TYPES) {
      const body = { schemaType, schema: schemaText(schemaType, FIELDS, tag) };
      await node.request(`/registry/subjects/${schemaType}`, { body, failsWith: [404] });
      await node.request(versionsPath(schemaType), { body });
    }
  };
};

/** Returns a request body for each schema type. They are built once, to keep the client cheap. */
const bodiesOfSize = (bytes: number, tag: string) =>
  SCHEMA_TYPES.map((schemaType) =>
    JSON.stringify({ schemaType, schema: schemaOfSize(schemaType, bytes, tag) })
  );

const largeVersions: HeavyLoad["prepare"] = async (node, scale) => {
  const first = versionTag(0);
  const bodies = bodiesOfSize(scale(LARGE_SCHEMA_BYTES), first);
  const step = async (tag: string) => {
    for (const [i, body] of bodies.entries()) {
      await node.request(versionsPath(`large-${i}`), { body: body.replace(first, tag) });
    }
  };
  await step(first);
  return step;
};

const oversized: HeavyLoad["prepare"] = (node) => {
  const bodies = bodiesOfSize(OVERSIZED_SCHEMA_BYTES, versionTag(0));
  return Promise.resolve(async () => {
    for (const body of bodies) {
      await node.request(versionsPath("oversized"), { body, failsWith: [413, 422] });
    }
  });
};

/** Returns a step that registers a new JSON schema and produces the first record with it. */
async function firstRecords(
  node: HttpNode,
  topic: string,
  schema: object,
  references: readonly object[] = [],
): Promise<Step> {
  await node.broker.createTopic(topic);
  return async (tag) => {
    const subject = `${topic}-${tag}`;
    const text = JSON.stringify({ type: "object", description: tag, ...schema });
    const body = { schemaType: "JSON", schema: text, references };
    const { id } = JSON.parse(await node.request(versionsPath(subject), { body }));
    const record = { value: { subject, schema_id: id, data: {} } };
    requireWritten(await node.request(recordsPath(topic), { body: record }), 1);
  };
}

const manyReferences: HeavyLoad["prepare"] = async (node, scale) => {
  const references = Array.from({ length: scale(REFERENCES) }, (_, i) => ({
    name: `part${i}.json`,
    subject: `part-${i}`,
    version: 1,
  }));
  for (const { subject } of references) {
    const body = { schemaType: "JSON", schema: schemaText("JSON", 10, subject) };
    await node.request(versionsPath(subject), { body });
  }
  const properties = Object.fromEntries(references.map(({ name }, i) => [`p${i}`, { $ref: name }]));
  return await firstRecords(node, "references", { properties }, references);
};

const complexSchema: HeavyLoad["prepare"] = (node, scale) => {
  const names = Array.from({ length: scale(DEFINITIONS) }, (_, i) => `rule${i}`);
  const byName = (value: (name: string) => object) =>
    Object.fromEntries(names.map((name) => [name, value(name)]));
  const definitions = byName((name) => ({
    oneOf: [
      { enum: ["off", "warn", "error"] },
      { type: "array", items: { type: "string", pattern: `^${name}-[a-z]+$` } },
      { ...JSON.parse(schemaText("JSON", 8, name)), additionalProperties: false },
    ],
  }));
  const properties = byName((name) => ({ $ref: `#/definitions/${name}` }));
  return firstRecords(node, "complex", { definitions, properties });
};

/** All consumers concurrently subscribe and poll, and are then deleted. */
const consumers = (groups: "one" | "many"): HeavyLoad["prepare"] => async (node, scale) => {
  const count = scale(CONSUMERS);
  const topic = `consumed-by-${groups}`;
  await node.broker.createTopic(topic, groups === "one" ? count : 1);
  return async (tag) => {
    const instances = await Promise.all(Array.from({ length: count }, async (_, i) => {
      const group = `/proxy/consumers/${groups === "one" ? tag : `${tag}-${i}`}`;
      const instance = `${group}/instances/c${i}`;
      await node.request(group, { headers: V2, body: { name: `c${i}`, format: "binary" } });
      await node.request(`${instance}/subscription`, { headers: V2, body: { topics: [topic] } });
      const accept = "application/vnd.kafka.binary.v2+json";
      await node.request(`${instance}/records`, { headers: { accept } });
      return instance;
    }));
    await Promise.all(instances.map((path) => node.request(path, { method: "DELETE" })));
  };
};

const proxyStream: HeavyLoad["prepare"] = async (node, scale) => {
  await node.broker.createTopic("streamed", 3);
  return () => stream(node, "streamed", scale(STREAMED_RECORDS));
};

/** Searches a whole topic for a string that does not occur. */
const search: HeavyLoad["prepare"] = async (node, scale) => {
  await node.broker.createTopic("searched", 1, { "retention.ms": "-1" });
  await fillTopic(node.broker, "searched", 1, scale(SEARCHED_BYTES));
  await node.request("/api/v1/topics"); // Loads the console.
  return async () => {
    const body = { text: "not there" };
    let { id, state } = JSON.parse(
      await node.request("/api/v1/topics/searched/searches", { body }),
    );
    while (state === "running" || state === "waiting") {
      await sleep(SEARCH_POLL_MS);
      ({ state } = JSON.parse(await node.request(`/api/v1/searches/${id}`)));
    }
    if (state === "failed") throw new Error("the search failed");
    await node.request(`/api/v1/searches/${id}`, { method: "DELETE" });
  };
};

export const HEAVY_LOADS: readonly HeavyLoad[] = [
  { name: `FULL_TRANSITIVE, ${VERSIONS} versions`, prepare: nextVersions("FULL_TRANSITIVE") },
  { name: `BACKWARD and failed lookups, ${VERSIONS} versions`, prepare: nextVersions("BACKWARD") },
  { name: "next version of a 670 kB schema", prepare: largeVersions },
  { name: "rejected 5 MB schema", prepare: oversized },
  { name: `first record, ${REFERENCES} references`, prepare: manyReferences },
  { name: "first record, complex JSON schema", prepare: complexSchema },
  { name: `${CONSUMERS} proxy consumers, ${CONSUMERS} groups`, prepare: consumers("many") },
  { name: `${CONSUMERS} proxy consumers, one group`, prepare: consumers("one") },
  { name: "proxy stream", prepare: proxyStream },
  { name: "console search", prepare: search },
];
