/** Lists, describes and alters configs. Only a broker knows its own configs, so reach it with `viaBroker`. */
import { chunks } from "../../lib/collections/chunks.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { ListConfigResources } from "../../protocol/messages/74_list_config_resources.ts";
import { requireNoError } from "../cluster.ts";
import { errorOf, type RequestSender, requireAll, type ResourceResult } from "./requests.ts";

/** Kafka's `ConfigResource.Type`. */
export const RESOURCE_TYPES = {
  topic: 2,
  broker: 4,
  "broker-logger": 8,
  "client-metrics": 16,
  group: 32,
};

/** Indexed by Kafka's `ConfigSource`. `cluster` is a default for all brokers, and `static` a broker's file. */
const SOURCES = [
  "unknown",
  "topic",
  "broker",
  "cluster",
  "static",
  "default",
  "broker-logger",
  "client-metrics",
  "group",
] as const;

/** Indexed by Kafka's `ConfigType`. */
const VALUE_TYPES = [
  "UNKNOWN",
  "BOOLEAN",
  "STRING",
  "INT",
  "SHORT",
  "LONG",
  "DOUBLE",
  "LIST",
  "CLASS",
  "PASSWORD",
] as const;

/** Indexed by Kafka's `AlterConfigOp.OpType`. */
export const EDIT_OPERATIONS = ["SET", "DELETE"] as const;

/** Bounds the size of a request and its response. */
export const RESOURCES_PER_REQUEST = 500;

export type ConfigOrigin = typeof SOURCES[number];
export type ConfigOperation = typeof EDIT_OPERATIONS[number];

export interface ConfigResource {
  readonly type: keyof typeof RESOURCE_TYPES;
  readonly name: string;
}

interface SourcedValue {
  readonly name: string;
  /** Null if the key is unset or sensitive. */
  readonly value: string | null;
  readonly source: ConfigOrigin;
}

export interface ConfigEntry extends SourcedValue {
  readonly type: typeof VALUE_TYPES[number];
  readonly isReadOnly: boolean;
  readonly isSensitive: boolean;
  readonly documentation: string | null;
  /** In decreasing precedence. */
  readonly synonyms: readonly SourcedValue[];
}

export interface DescribedConfigs extends ResourceResult {
  readonly configs: ConfigEntry[];
}

export interface DescribeConfigsOptions {
  /** The configs to return (default: all). */
  readonly keys?: readonly string[] | null;
  readonly includeSynonyms?: boolean;
  readonly includeDocumentation?: boolean;
}

/** Without an operation, a null value deletes the key and any other value sets it. */
export type ConfigEdit = readonly [name: string, value: string | null, operation?: ConfigOperation];

export const topicResource = (name: string): ConfigResource => ({ type: "topic", name });
export const groupResource = (name: string): ConfigResource => ({ type: "group", name });

/** Without an ID, it returns the cluster-wide defaults. */
export function brokerResource(id?: number | null): ConfigResource {
  return { type: "broker", name: String(id ?? "") };
}

function toProtocol({ type, name }: ConfigResource) {
  return { resourceType: RESOURCE_TYPES[type], resourceName: name };
}

const sourceOf = (code: number): ConfigOrigin => SOURCES[code] ?? "unknown";

export async function listConfigResources(
  cluster: RequestSender,
  types: readonly ConfigResource["type"][],
): Promise<ConfigResource[]> {
  // The broker would treat an empty list as all types.
  if (types.length === 0) return [];
  const resourceTypes = types.map((type) => RESOURCE_TYPES[type]);
  const response = await cluster.request(ListConfigResources, { resourceTypes });
  requireNoError(response.errorCode);
  return response.configResources.map(({ resourceType, resourceName: name }) => (
    { type: types[resourceTypes.indexOf(resourceType)], name }
  ));
}

/** The results are in the broker's order, which can differ from that of `resources`. */
export async function describeConfigs(
  cluster: RequestSender,
  resources: readonly ConfigResource[],
  { keys = null, ...include }: DescribeConfigsOptions = {},
): Promise<DescribedConfigs[]> {
  const described: DescribedConfigs[] = [];
  for (const chunk of chunks(resources, RESOURCES_PER_REQUEST)) {
    const { results } = await cluster.request(DescribeConfigs, {
      resources: chunk.map((each) => ({ ...toProtocol(each), configurationKeys: keys })),
      ...include,
    });
    for (const result of results) {
      const configs = result.configs.map((config): ConfigEntry => ({
        name: config.name,
        value: config.value,
        source: sourceOf(config.configSource),
        type: VALUE_TYPES[config.configType] ?? "UNKNOWN",
        isReadOnly: config.readOnly,
        isSensitive: config.isSensitive,
        documentation: config.documentation,
        synonyms: config.synonyms.map((each) => ({ ...each, source: sourceOf(each.source) })),
      }));
      described.push({ name: result.resourceName, error: errorOf(result), configs });
    }
  }
  return described;
}

export async function readConfigs(
  cluster: RequestSender,
  resource: ConfigResource,
  options?: DescribeConfigsOptions,
): Promise<ConfigEntry[]> {
  return requireAll(await describeConfigs(cluster, [resource], options))[0].configs;
}

/** Returns the values by name, or only those from `source`. A null value becomes an empty string. */
export function configValues(
  configs: readonly SourcedValue[],
  source?: ConfigOrigin,
): Record<string, string> {
  const selected = configs.filter((each) => source === undefined || each.source === source);
  return Object.fromEntries(selected.map(({ name, value }) => [name, value ?? ""]));
}

/** Sends one request. The edits of each resource are atomic. */
export async function alterConfigs(
  cluster: RequestSender,
  changes: readonly (readonly [ConfigResource, Iterable<ConfigEdit>])[],
  { validateOnly = false } = {},
): Promise<ResourceResult[]> {
  const resources = changes.map(([resource, edits]) => ({
    ...toProtocol(resource),
    configs: Array.from(edits, ([name, value, operation = value === null ? "DELETE" : "SET"]) => (
      { name, value, configOperation: EDIT_OPERATIONS.indexOf(operation) }
    )),
  }));
  const { responses } = await cluster.request(IncrementalAlterConfigs, { resources, validateOnly });
  return responses.map((each) => ({ name: each.resourceName, error: errorOf(each) }));
}

export async function writeConfigs(
  cluster: RequestSender,
  resource: ConfigResource,
  edits: Iterable<ConfigEdit>,
  { validateOnly = false } = {},
): Promise<void> {
  requireAll(await alterConfigs(cluster, [[resource, edits]], { validateOnly }));
}
