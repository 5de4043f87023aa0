/** The v3 routes for topic, broker and cluster-wide configs, which share the same operations. */
import { z } from "zod";
import { type ProxyOperation, Reply } from "../http/app.ts";
import type { Call } from "../http/call.ts";
import { httpErrorOf, notFound } from "../http/errors.ts";
import { INTEGER } from "../http/response_types.ts";
import { BOOLEAN, optional, validate } from "../http/validation.ts";
import { errorName, KafkaError } from "../../../protocol/errors.ts";
import { listTopics } from "../topics.ts";
import { brokersOf } from "./clusters.ts";
import {
  alterConfigs,
  alterOne,
  type Change,
  type Config,
  configsOf,
  describeConfigs,
  requireConfigs,
  type Target,
  unknownConfig,
} from "../configs.ts";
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

/** Config sources, indexed by their protocol code. */
const SOURCES = [
  "UNKNOWN",
  "DYNAMIC_TOPIC_CONFIG",
  "DYNAMIC_BROKER_CONFIG",
  "DYNAMIC_DEFAULT_BROKER_CONFIG",
  "STATIC_BROKER_CONFIG",
  "DEFAULT_CONFIG",
  "DYNAMIC_BROKER_LOGGER_CONFIG",
  "UNKNOWN",
  "DYNAMIC_GROUP_CONFIG",
] as const;

function sourceOf(number: number): string {
  return SOURCES[number] ?? "UNKNOWN";
}

/** A config resource and its representation in the API. */
interface ConfigScope {
  readonly target: Target;
  readonly kind: string;
  readonly path: readonly (string | number)[];
  readonly names: Names;
  readonly fields: object;
  readonly configKind?: string;
}

function topicScope(name: string): ConfigScope {
  return {
    target: { type: "TOPIC", name },
    kind: "KafkaTopicConfig",
    path: ["topics", name, "configs"],
    names: [["topic", name]],
    fields: { topic_name: name },
  };
}

function brokerScope(id: number): ConfigScope {
  return {
    target: { type: "BROKER", name: String(id) },
    kind: "KafkaBrokerConfig",
    path: ["brokers", id, "configs"],
    names: [["broker", id]],
    fields: { broker_id: id },
  };
}

const CLUSTER_SCOPE: ConfigScope = {
  target: { type: "BROKER", name: "" },
  kind: "KafkaClusterConfig",
  path: ["broker-configs"],
  names: [],
  fields: { config_type: "BROKER" },
  configKind: "broker-config",
};

function configData(call: Call, scope: ConfigScope, config: Config) {
  const { kind, path, names, fields, configKind = "config" } = scope;
  const { name, value, readOnly, isSensitive, configSource, synonyms } = config;
  return resource(call, kind, [...path, name], [...names, [configKind, name]], {
    ...fields,
    name,
    value,
    is_default: sourceOf(configSource) === "DEFAULT_CONFIG",
    is_read_only: readOnly,
    is_sensitive: isSensitive,
    source: sourceOf(configSource),
    synonyms: synonyms.map(({ name, value, source }) => ({
      name,
      value,
      source: sourceOf(source),
    })),
  });
}

function toChange({ name, value, operation = "SET" }: z.output<typeof CHANGE>): Change {
  return { name, value: value ?? null, operation };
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
    await requireConfigs(call.client, scope.target, changes.map(({ name }) => name));
  }
  await alterOne(call.client, scope.target, changes, validateOnly);
}

/** Sets or deletes the config named in the path. */
async function alterNamed(
  call: Call,
  scope: ConfigScope,
  operation: Change["operation"],
  value: string | null,
): Promise<void> {
  const name = call.param("name");
  requireCluster(call, scope === CLUSTER_SCOPE ? undefined : notFound().message);
  if (operation === "DELETE" || scope !== CLUSTER_SCOPE) {
    const message = (name: string) => unknownConfig(name, scope.target, call.serviceHost.clusterId);
    await requireConfigs(call.client, scope.target, [name], message);
  }
  await alterOne(call.client, scope.target, [{ name, value, operation }]);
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
        const configs = await configsOf(call.client, scope.target);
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
        const configs = await configsOf(call.client, scope.target);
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
    Map.groupBy(scopes, ({ target }) => target.type === "TOPIC" ? "" : target.name).values()
      .map((entries) => describeConfigs(call.client, entries.map(({ target }) => target))),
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
    [{ type: "TOPIC", name } as Target, configs.map(toChange)] as const
  );
  requireCluster(call);
  if (changes.length === 0) return new Reply(204);
  const described = await describeConfigs(call.client, changes.map(([target]) => target));
  for (const [i, [, entries]] of changes.entries()) {
    const validNames = new Set(described[i].configs.map(({ name }) => name));
    if (entries.some(({ name }) => !validNames.has(name))) throw notFound();
  }
  const validateOnly = validate(optional(BOOLEAN), fields.validate_only, ["validate_only"]) ??
    false;
  const failures = (await alterConfigs(call.client, changes, validateOnly))
    .filter(({ errorCode }) => errorCode !== 0)
    .map(({ resourceName, errorCode, errorMessage }) => {
      const error = new KafkaError(errorName(errorCode), errorMessage || undefined);
      return { topic_name: resourceName, ...httpErrorOf(error)!.body(true) };
    });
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
      const scopes = (await brokersOf(call.client)).map(({ brokerId }) => brokerScope(brokerId));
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
