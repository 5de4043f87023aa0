/** Helpers that wait for config changes, which brokers apply asynchronously. */
import { DescribeConfigs } from "../../../protocol/messages/32_describe_configs.ts";
import type { Target } from "./target.ts";

/** A config resource: Kafka's ConfigResource type id and the resource name. */
export type Resource = readonly [type: number, name: string];

const BROKER = 4;
/** The id of the broker under test. */
export const NODE = "1";
const THIS_BROKER: Resource = [BROKER, NODE];
/** The resource name for cluster-wide broker configs. */
export const ALL_NODES = "";

/** Limit and interval for polling. */
const ATTEMPTS_MAX = 400;
const POLL_INTERVAL_MS = 10;

/**
 * Polls until the condition holds. Returns normally on timeout, because the next test case then
 * shows the difference.
 */
export async function until(condition: () => Promise<boolean>): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    if (await condition()) return;
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
}

/** Returns a config's source, followed by the sources of its synonyms. */
export async function sourcesOf(
  target: Target,
  name: string,
  [resourceType, resourceName] = THIS_BROKER,
): Promise<number[]> {
  const response = await target.get(DescribeConfigs, 4, {
    resources: [{ resourceType, resourceName, configurationKeys: [name] }],
    includeSynonyms: true,
  });
  const [entry] = response.results[0].configs;
  return entry === undefined ? [] : [entry.configSource, ...entry.synonyms.map((s) => s.source)];
}

/** Returns a config's source, or undefined if the broker does not list the config. */
export async function sourceOf(
  target: Target,
  name: string,
  resource = THIS_BROKER,
): Promise<number | undefined> {
  return (await sourcesOf(target, name, resource))[0];
}

export function untilSource(
  target: Target,
  name: string,
  source: number | undefined,
  resource = THIS_BROKER,
): Promise<void> {
  return until(async () => await sourceOf(target, name, resource) === source);
}
