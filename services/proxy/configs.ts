/** Describes and alters the configs of topics, brokers and the cluster. */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { notFound } from "./http/errors.ts";

/** A resource that has configs. */
export interface Target {
  readonly type: "TOPIC" | "BROKER";
  /** Empty for the cluster-wide broker defaults. */
  readonly name: string;
}

const TYPE_NUMBERS = { TOPIC: 2, BROKER: 4 } as const;

export const CHANGE_TYPES = ["SET", "DELETE"] as const;

export interface Change {
  readonly name: string;
  readonly value: string | null;
  readonly operation: typeof CHANGE_TYPES[number];
}

/**
 * Returns the broker that must receive the request, or null if any will do. A broker reports only
 * its own configs.
 */
async function brokerFor(client: ClusterClient, { type, name }: Target) {
  if (type === "TOPIC" || name === "") return null;
  const node = (await client.nodes()).find(({ id }) => String(id) === name);
  if (node === undefined) throw notFound();
  return node;
}

/** Describes resources of the same type. Each resource's configs are sorted by name. */
export async function describeConfigs(client: ClusterClient, targets: readonly Target[]) {
  if (targets.length === 0) return [];
  const request = {
    resources: targets.map(({ type, name }) => ({
      resourceType: TYPE_NUMBERS[type],
      resourceName: name,
      configurationKeys: null,
    })),
    includeSynonyms: true,
  };
  const node = await brokerFor(client, targets[0]);
  const { results } = node === null
    ? await client.request(DescribeConfigs, request)
    : await client.sendToNode(node, DescribeConfigs, request);
  return results.map(({ errorCode, errorMessage, configs, resourceName }) => {
    requireNoError(errorCode, errorMessage);
    return { target: resourceName, configs: configs.sort((a, b) => a.name < b.name ? -1 : 1) };
  });
}

export type Config = Awaited<ReturnType<typeof describeConfigs>>[number]["configs"][number];

export async function configsOf(client: ClusterClient, target: Target): Promise<Config[]> {
  const [{ configs }] = await describeConfigs(client, [target]);
  return configs;
}

export function unknownConfig(config: string, { type, name }: Target, clusterId: string): string {
  return `Config ${config} cannot be found for ${type} ${name} in cluster ${clusterId}.`;
}

/** Throws a 404 error if any of `names` is not a config of the target. */
export async function requireConfigs(
  client: ClusterClient,
  target: Target,
  names: readonly string[],
  message: (name: string) => string = () => notFound().message,
): Promise<void> {
  const validNames = new Set((await configsOf(client, target)).map(({ name }) => name));
  const unknown = names.find((name) => !validNames.has(name));
  if (unknown !== undefined) throw notFound(message(unknown));
}

/** Applies or only validates the changes. Returns a result with an error code for each target. */
export async function alterConfigs(
  client: ClusterClient,
  changes: readonly (readonly [Target, readonly Change[]])[],
  validateOnly = false,
) {
  const request = {
    resources: changes.map(([{ type, name }, targetChanges]) => ({
      resourceType: TYPE_NUMBERS[type],
      resourceName: name,
      configs: targetChanges.map((change) => ({
        name: change.name,
        value: change.value,
        configOperation: CHANGE_TYPES.indexOf(change.operation),
      })),
    })),
    validateOnly,
  };
  const node = await brokerFor(client, changes[0][0]);
  const { responses } = node === null
    ? await client.request(IncrementalAlterConfigs, request)
    : await client.sendToNode(node, IncrementalAlterConfigs, request);
  return responses;
}

/** Alters a single target, and throws its error. */
export async function alterOne(
  client: ClusterClient,
  target: Target,
  changes: readonly Change[],
  validateOnly = false,
): Promise<void> {
  const [{ errorCode, errorMessage }] = await alterConfigs(
    client,
    [[target, changes]],
    validateOnly,
  );
  requireNoError(errorCode, errorMessage);
}
