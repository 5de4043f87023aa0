/** The v3 routes for topic, broker and cluster-wide configs, which share the same operations. */
import { z } from "zod";
import { describeCluster } from "../../../client/admin/brokers.ts";
import {
  alterConfigs,
  brokerResource,
  type ConfigEdit,
  type ConfigEntry,
  type ConfigOperation,
  type ConfigOrigin,
  type ConfigResource,
  configValues,
  describeConfigs,
  readConfigs,
  topicResource,
  writeConfigs,
} from "../../../client/admin/configs.ts";
import { type RequestSender, requireAll, viaBroker } from "../../../client/admin/requests.ts";
import { type ProxyOperation, Reply } from "../http/app.ts";
import type { Call } from "../http/call.ts";
import { httpErrorOf, notFound } from "../http/errors.ts";
import { INTEGER } from "../http/response_types.ts";
import { BOOLEAN, optional, validate } from "../http/validation.ts";
import { listTopics } from "../topics.ts";
import { type CHANGE, CHANGES, NEW_VALUE, TOPICS_CHANGES } from "./requests.ts";
import {
  CLUSTER,
  collection,
  JSON_ONLY,
  type Names,
  requireCluster,
  resource,
  WITH_BODY,
} from "./resources.ts";
import { collectionOf, configSchema, FAILED_TOPICS } from "./schemas.ts";

const SOURCES: Readonly<Record<ConfigOrigin, string>> = {
  unknown: "UNKNOWN",
  topic: "DYNAMIC_TOPIC_CONFIG",
  broker: "DYNAMIC_BROKER_CONFIG",
  cluster: "DYNAMIC_DEFAULT_BROKER_CONFIG",
  static: "STATIC_BROKER_CONFIG",
  default: "DEFAULT_CONFIG",
  "broker-logger": "DYNAMIC_BROKER_LOGGER_CONFIG",
  "client-metrics": "UNKNOWN",
  group: "DYNAMIC_GROUP_CONFIG",
};

/** A config resource and its representation in the API. */
interface ConfigScope {
  readonly target: ConfigResource;
  readonly kind: string;
  readonly path: readonly (string | number)[];
  readonly names: Names;
  readonly fields: object;
  readonly configKind?: string;
}

function topicScope(name: string): ConfigScope {
  return {
    target: topicResource(name),
    kind: "KafkaTopicConfig",
    path: ["topics", name, "configs"],
    names: [["topic", name]],
    fields: { topic_name: name },
  };
}

function brokerScope(id: number): ConfigScope {
  return {
    target: brokerResource(id),
    kind: "KafkaBrokerConfig",
    path: ["brokers", id, "configs"],
    names: [["broker", id]],
    fields: { broker_id: id },
  };
}

const CLUSTER_SCOPE: ConfigScope = {
  target: brokerResource(),
  kind: "KafkaClusterConfig",
  path: ["broker-configs"],
  names: [],
  fields: { config_type: "BROKER" },
  configKind: "broker-config",
};

function configData(call: Call, scope: ConfigScope, config: ConfigEntry) {
  const { kind, path, names, fields, configKind = "config" } = scope;
  const { name, value, isReadOnly, isSensitive, source, synonyms } = config;
  return resource(call, kind, [...path, name], [...names, [configKind, name]], {
    ...fields,
    name,
    value,
    is_default: source === "default",
    is_read_only: isReadOnly,
    is_sensitive: isSensitive,
    source: SOURCES[source],
    synonyms: synonyms.map(({ name, value, source }) => ({
      name,
      value,
      source: SOURCES[source],
    })),
  });
}

function toChange({ name, value, operation = "SET" }: z.output<typeof CHANGE>): ConfigEdit {
  return [name, value ?? null, operation];
}

/** Throws a 404 error if the target is a broker that is not running. */
async function routeTo({ client }: Call, { type, name }: ConfigResource): Promise<RequestSender> {
  if (type === "topic" || name === "") return client;
  const node = (await client.nodes()).find(({ id }) => String(id) === name);
  if (node === undefined) throw notFound();
  return viaBroker(client, node);
}

/** Describes one broker, or at least one topic. */
async function describeSorted(call: Call, targets: readonly ConfigResource[]) {
  const route = await routeTo(call, targets[0]);
  const described = requireAll(await describeConfigs(route, targets, { includeSynonyms: true }));
  for (const { configs } of described) configs.sort((a, b) => a.name < b.name ? -1 : 1);
  return described;
}

/** Throws a 404 error if any of `names` is not a config of the target. */
async function requireConfigs(
  call: Call,
  target: ConfigResource,
  names: readonly string[],
  message?: string,
): Promise<void> {
  const values = configValues(await readConfigs(await routeTo(call, target), target));
  if (names.some((name) => !Object.hasOwn(values, name))) throw notFound(message);
}

/** Alters several configs of one resource. */
async function alterMany(call: Call, scope: ConfigScope): Promise<void> {
  const fields = validate(CHANGES, await call.requiredJson());
  const changes = fields.data.map(toChange);
  const validateOnly = fields.validate_only ?? false;
  const isCluster = scope === CLUSTER_SCOPE;
  requireCluster(call, isCluster ? undefined : notFound().message);
  // Cluster-wide defaults list only the configs that are set, so their names cannot be checked.
  if (!isCluster) {
    await requireConfigs(call, scope.target, changes.map(([name]) => name));
  }
  await writeConfigs(await routeTo(call, scope.target), scope.target, changes, { validateOnly });
}

/** Sets or deletes the config named in the path. */
async function alterNamed(
  call: Call,
  scope: ConfigScope,
  operation: ConfigOperation,
  value: string | null,
): Promise<void> {
  const name = call.param("name");
  requireCluster(call, scope === CLUSTER_SCOPE ? undefined : notFound().message);
  if (operation === "DELETE" || scope !== CLUSTER_SCOPE) {
    const message = `Config ${name} cannot be found for ${scope.target.type.toUpperCase()} ` +
      `${scope.target.name} in cluster ${call.serviceHost.clusterId}.`;
    await requireConfigs(call, scope.target, [name], message);
  }
  await writeConfigs(await routeTo(call, scope.target), scope.target, [[name, value, operation]]);
}

/** Returns the config operations under a path. */
function configOperations(
  path: string,
  label: string,
  config: z.ZodType,
  scopeOf: (call: Call) => ConfigScope,
): ProxyOperation[] {
  return [
    {
      method: "post",
      path: `${path}:alter`,
      ...WITH_BODY,
      summary: `Alter several configs of ${label}`,
      body: CHANGES,
      run: (call) => alterMany(call, scopeOf(call)),
    },
    {
      method: "get",
      path,
      ...JSON_ONLY,
      summary: `List the configs of ${label}`,
      response: collectionOf(config),
      async run(call) {
        const scope = scopeOf(call);
        requireCluster(call, notFound().message);
        const [{ configs }] = await describeSorted(call, [scope.target]);
        const data = configs.map((config) => configData(call, scope, config));
        return collection(call, `${scope.kind}List`, scope.path, data);
      },
    },
    {
      method: "get",
      path: `${path}/{name}`,
      ...JSON_ONLY,
      summary: `Get a config of ${label}`,
      response: config,
      async run(call) {
        const scope = scopeOf(call);
        requireCluster(call, notFound().message);
        const [{ configs }] = await describeSorted(call, [scope.target]);
        const config = configs.find(({ name }) => name === call.param("name"));
        if (config === undefined) throw notFound();
        return configData(call, scope, config);
      },
    },
    {
      method: "put",
      path: `${path}/{name}`,
      ...WITH_BODY,
      summary: `Set a config of ${label}`,
      body: NEW_VALUE,
      async run(call) {
        const { value } = validate(NEW_VALUE, await call.requiredJson());
        await alterNamed(call, scopeOf(call), "SET", value ?? null);
      },
    },
    {
      method: "delete",
      path: `${path}/{name}`,
      ...JSON_ONLY,
      summary: `Reset a config of ${label} to its default`,
      run: (call) => alterNamed(call, scopeOf(call), "DELETE", null),
    },
  ];
}

async function listAll(call: Call, kind: string, scopes: readonly ConfigScope[], path: string[]) {
  const described = await Promise.all(
    Map.groupBy(scopes, ({ target }) => target.type === "topic" ? "" : target.name).values()
      .map((entries) => describeSorted(call, entries.map(({ target }) => target))),
  );
  const configs = described.flat();
  function* data() {
    for (const [i, scope] of scopes.entries()) {
      for (const config of configs[i].configs) yield configData(call, scope, config);
    }
  }
  return collection(call, kind, path, data());
}

/** Alters the configs of several topics, and reports the topics that failed. */
async function alterTopics(call: Call): Promise<Reply> {
  const fields = validate(TOPICS_CHANGES, await call.requiredJson());
  const changes = fields.data.map(({ topic_name: name, configs }) =>
    [topicResource(name), configs.map(toChange)] as const
  );
  requireCluster(call);
  if (changes.length === 0) return new Reply(204);
  const described = await describeSorted(call, changes.map(([target]) => target));
  for (const [i, [, entries]] of changes.entries()) {
    const validNames = new Set(described[i].configs.map(({ name }) => name));
    if (entries.some(([name]) => !validNames.has(name))) throw notFound();
  }
  const validateOnly = validate(optional(BOOLEAN), fields.validate_only, ["validate_only"]) ??
    false;
  const failures = (await alterConfigs(call.client, changes, { validateOnly }))
    .filter(({ error }) => error !== null)
    .map(({ name, error }) => ({ topic_name: name, ...httpErrorOf(error)!.body(true) }));
  return failures.length === 0 ? new Reply(204) : new Reply(207, { failures });
}

const TOPIC_CONFIG = configSchema("KafkaTopicConfig", { topic_name: z.string() });
const BROKER_CONFIG = configSchema("KafkaBrokerConfig", { broker_id: INTEGER });
const CLUSTER_CONFIG = configSchema("KafkaClusterConfig", { config_type: z.string() });

export const CONFIG_OPERATIONS: readonly ProxyOperation[] = [
  {
    method: "post",
    path: `${CLUSTER}/topics/-/configs:alter`,
    ...WITH_BODY,
    summary: "Alter the configs of several topics (status 207 if some fail)",
    body: TOPICS_CHANGES,
    otherResponses: { 207: FAILED_TOPICS },
    run: alterTopics,
  },
  {
    method: "get",
    path: `${CLUSTER}/topics/-/configs`,
    ...JSON_ONLY,
    summary: "List the configs of all topics",
    response: collectionOf(TOPIC_CONFIG),
    async run(call) {
      requireCluster(call);
      const topics = await listTopics(call.client);
      const scopes = topics.map(({ name }) => topicScope(name!));
      return listAll(call, "KafkaTopicConfigList", scopes, ["topics", "-", "configs"]);
    },
  },
  {
    method: "get",
    path: `${CLUSTER}/brokers/-/configs`,
    ...JSON_ONLY,
    summary: "List the configs of all brokers",
    response: collectionOf(BROKER_CONFIG),
    async run(call) {
      requireCluster(call);
      const scopes = (await describeCluster(call.client)).brokers.map(({ id }) => brokerScope(id));
      return listAll(call, "KafkaBrokerConfigList", scopes, ["brokers", "-", "configs"]);
    },
  },
  ...configOperations(
    `${CLUSTER}/topics/{topic}/configs`,
    "a topic",
    TOPIC_CONFIG,
    (call) => topicScope(call.param("topic")),
  ),
  ...configOperations(
    `${CLUSTER}/brokers/{broker}/configs`,
    "a broker",
    BROKER_CONFIG,
    (call) => brokerScope(call.intParam("broker")),
  ),
  ...configOperations(
    `${CLUSTER}/broker-configs`,
    "the cluster",
    CLUSTER_CONFIG,
    () => CLUSTER_SCOPE,
  ),
];
