/** Reads and changes the configs of topics, brokers and the cluster. */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { notFound } from "./http/errors.ts";

/** What has configs. */
export interface Target {
  readonly type: "TOPIC" | "BROKER";
  /** Empty for what holds for all brokers. */
  readonly name: string;
}

const TYPE_NUMBERS = { TOPIC: 2, BROKER: 4 } as const;

export const CHANGE_TYPES = ["SET", "DELETE"] as const;

export interface Change {
  readonly name: string;
  readonly value: string | null;
  readonly operation: typeof CHANGE_TYPES[number];
}

/** A broker tells of its own configs only. */
async function askAbout(client: ClusterClient, { type, name }: Target) {
  if (type === "TOPIC" || name === "") return null;
  const node = (await client.nodes()).find(({ id }) => String(id) === name);
  if (node === undefined) throw notFound();
  return node;
}

/** The configs of things of the same kind, each in order of their names. */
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
  const node = await askAbout(client, targets[0]);
  const { results } = node === null
    ? await client.ask(DescribeConfigs, request)
    : await client.askNode(node, DescribeConfigs, request);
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

/** Throws where a change names a config that there is not. */
export async function requireConfigs(
  client: ClusterClient,
  target: Target,
  names: readonly string[],
  message: (name: string) => string = () => notFound().message,
): Promise<void> {
  const known = new Set((await configsOf(client, target)).map(({ name }) => name));
  const unknown = names.find((name) => !known.has(name));
  if (unknown !== undefined) throw notFound(message(unknown));
}

/** Makes changes, or only says whether they could be made. Returns what is wrong with each target. */
export async function alterConfigs(
  client: ClusterClient,
  changes: readonly (readonly [Target, readonly Change[]])[],
  validateOnly = false,
) {
  const request = {
    resources: changes.map(([{ type, name }, own]) => ({
      resourceType: TYPE_NUMBERS[type],
      resourceName: name,
      configs: own.map((change) => ({
        name: change.name,
        value: change.value,
        configOperation: CHANGE_TYPES.indexOf(change.operation),
      })),
    })),
    validateOnly,
  };
  const node = await askAbout(client, changes[0][0]);
  const { responses } = node === null
    ? await client.ask(IncrementalAlterConfigs, request)
    : await client.askNode(node, IncrementalAlterConfigs, request);
  return responses;
}

/** Throws what is wrong with the only target. */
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
