/** Configs of topics, of a broker, and of all brokers: the same operations for each. */
import { z } from "zod";
import { Answer, type ProxyOperation } from "../http/app.ts";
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

/** Kafka's numbers for where a value comes from. */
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

/** How the API calls something that has configs. */
interface Place {
  readonly target: Target;
  readonly kind: string;
  readonly path: readonly (string | number)[];
  readonly names: Names;
  readonly fields: object;
  readonly configKind?: string;
}

function topicPlace(name: string): Place {
  return {
    target: { type: "TOPIC", name },
    kind: "KafkaTopicConfig",
    path: ["topics", name, "configs"],
    names: [["topic", name]],
    fields: { topic_name: name },
  };
}

function brokerPlace(id: number): Place {
  return {
    target: { type: "BROKER", name: String(id) },
    kind: "KafkaBrokerConfig",
    path: ["brokers", id, "configs"],
    names: [["broker", id]],
    fields: { broker_id: id },
  };
}

const CLUSTER_PLACE: Place = {
  target: { type: "BROKER", name: "" },
  kind: "KafkaClusterConfig",
  path: ["broker-configs"],
  names: [],
  fields: { config_type: "BROKER" },
  configKind: "broker-config",
};

function configData(call: Call, place: Place, config: Config) {
  const { kind, path, names, fields, configKind = "config" } = place;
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

/** Changes several configs of one thing. */
async function alterMany(call: Call, place: Place): Promise<void> {
  const fields = validate(CHANGES, await call.requiredJson());
  const changes = fields.data.map(toChange);
  const validateOnly = fields.validate_only ?? false;
  const isCluster = place === CLUSTER_PLACE;
  requireCluster(call, isCluster ? undefined : notFound().message);
  // Of what holds for all brokers, only what was set before is known.
  if (!isCluster) {
    await requireConfigs(call.client, place.target, changes.map(({ name }) => name));
  }
  await alterOne(call.client, place.target, changes, validateOnly);
}

/** Sets or deletes the config that the path names. */
async function alterNamed(
  call: Call,
  place: Place,
  operation: Change["operation"],
  value: string | null,
): Promise<void> {
  const name = call.part("name");
  requireCluster(call, place === CLUSTER_PLACE ? undefined : notFound().message);
  if (operation === "DELETE" || place !== CLUSTER_PLACE) {
    const message = (name: string) => unknownConfig(name, place.target, call.surface.clusterId);
    await requireConfigs(call.client, place.target, [name], message);
  }
  await alterOne(call.client, place.target, [{ name, value, operation }]);
}

/** The operations on the configs below a path. */
function configOperations(
  path: string,
  what: string,
  config: z.ZodType,
  placeOf: (call: Call) => Place,
): ProxyOperation[] {
  return [
    {
      method: "post",
      path: `${path}:alter`,
      ...WITH_BODY,
      summary: `Changes several configs of ${what}`,
      body: CHANGES,
      run: (call) => alterMany(call, placeOf(call)),
    },
    {
      method: "get",
      path,
      ...JSON_ONLY,
      summary: `The configs of ${what}`,
      response: collectionOf(config),
      async run(call) {
        const place = placeOf(call);
        requireCluster(call, notFound().message);
        const configs = await configsOf(call.client, place.target);
        const data = configs.map((config) => configData(call, place, config));
        return collection(call, `${place.kind}List`, place.path, data);
      },
    },
    {
      method: "get",
      path: `${path}/{name}`,
      ...JSON_ONLY,
      summary: `A config of ${what}`,
      response: config,
      async run(call) {
        const place = placeOf(call);
        requireCluster(call, notFound().message);
        const configs = await configsOf(call.client, place.target);
        const config = configs.find(({ name }) => name === call.part("name"));
        if (config === undefined) throw notFound();
        return configData(call, place, config);
      },
    },
    {
      method: "put",
      path: `${path}/{name}`,
      ...WITH_BODY,
      summary: `Sets a config of ${what}`,
      body: NEW_VALUE,
      async run(call) {
        const { value } = validate(NEW_VALUE, await call.requiredJson());
        await alterNamed(call, placeOf(call), "SET", value ?? null);
      },
    },
    {
      method: "delete",
      path: `${path}/{name}`,
      ...JSON_ONLY,
      summary: `Has a config of ${what} go back to its default`,
      run: (call) => alterNamed(call, placeOf(call), "DELETE", null),
    },
  ];
}

async function listAll(call: Call, kind: string, places: readonly Place[], path: string[]) {
  const described = await Promise.all(
    Map.groupBy(places, ({ target }) => target.type === "TOPIC" ? "" : target.name).values()
      .map((own) => describeConfigs(call.client, own.map(({ target }) => target))),
  );
  const configs = described.flat();
  function* data() {
    for (const [i, place] of places.entries()) {
      for (const config of configs[i].configs) yield configData(call, place, config);
    }
  }
  return collection(call, kind, path, data());
}

/** Changes configs of several topics, and says for which ones it failed. */
async function alterTopics(call: Call): Promise<Answer> {
  const fields = validate(TOPICS_CHANGES, await call.requiredJson());
  const changes = fields.data.map(({ topic_name: name, configs }) =>
    [{ type: "TOPIC", name } as Target, configs.map(toChange)] as const
  );
  requireCluster(call);
  if (changes.length === 0) return new Answer(204);
  const described = await describeConfigs(call.client, changes.map(([target]) => target));
  for (const [i, [, own]] of changes.entries()) {
    const known = new Set(described[i].configs.map(({ name }) => name));
    if (own.some(({ name }) => !known.has(name))) throw notFound();
  }
  const validateOnly = validate(optional(BOOLEAN), fields.validate_only, ["validate_only"]) ??
    false;
  const failures = (await alterConfigs(call.client, changes, validateOnly))
    .filter(({ errorCode }) => errorCode !== 0)
    .map(({ resourceName, errorCode, errorMessage }) => {
      const error = new KafkaError(errorName(errorCode), errorMessage || undefined);
      return { topic_name: resourceName, ...httpErrorOf(error)!.body(true) };
    });
  return failures.length === 0 ? new Answer(204) : new Answer(207, { failures });
}

const TOPIC_CONFIG = configSchema("KafkaTopicConfig", { topic_name: z.string() });
const BROKER_CONFIG = configSchema("KafkaBrokerConfig", { broker_id: INTEGER });
const CLUSTER_CONFIG = configSchema("KafkaClusterConfig", { config_type: z.string() });

export const CONFIG_OPERATIONS: readonly ProxyOperation[] = [
  {
    method: "post",
    path: `${CLUSTER}/topics/-/configs:alter`,
    ...WITH_BODY,
    summary: "Changes configs of several topics; 207 where some could not be",
    body: TOPICS_CHANGES,
    otherResponses: { 207: FAILED_TOPICS },
    run: alterTopics,
  },
  {
    method: "get",
    path: `${CLUSTER}/topics/-/configs`,
    ...JSON_ONLY,
    summary: "The configs of all topics",
    response: collectionOf(TOPIC_CONFIG),
    async run(call) {
      requireCluster(call);
      const topics = await listTopics(call.client);
      const places = topics.map(({ name }) => topicPlace(name!));
      return listAll(call, "KafkaTopicConfigList", places, ["topics", "-", "configs"]);
    },
  },
  {
    method: "get",
    path: `${CLUSTER}/brokers/-/configs`,
    ...JSON_ONLY,
    summary: "The configs of all brokers",
    response: collectionOf(BROKER_CONFIG),
    async run(call) {
      requireCluster(call);
      const places = (await brokersOf(call.client)).map(({ brokerId }) => brokerPlace(brokerId));
      return listAll(call, "KafkaBrokerConfigList", places, ["brokers", "-", "configs"]);
    },
  },
  ...configOperations(
    `${CLUSTER}/topics/{topic}/configs`,
    "a topic",
    TOPIC_CONFIG,
    (call) => topicPlace(call.part("topic")),
  ),
  ...configOperations(
    `${CLUSTER}/brokers/{broker}/configs`,
    "a broker",
    BROKER_CONFIG,
    (call) => brokerPlace(call.number("broker")),
  ),
  ...configOperations(
    `${CLUSTER}/broker-configs`,
    "the cluster",
    CLUSTER_CONFIG,
    () => CLUSTER_PLACE,
  ),
];
