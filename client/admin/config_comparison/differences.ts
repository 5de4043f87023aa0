/**
 * Compares configs between brokers. Each broker applies its own defaults to its replicas, so one broker's
 * DescribeConfigs response does not describe a topic or the cluster.
 */
import { TOPIC_SYNONYMS } from "../../../config/topic/topic_configs.ts";
import { ascending, ifAvailable, type MonitoredCluster } from "../../availability.ts";
import { registeredBrokers } from "../brokers.ts";
import {
  brokerResource,
  type ConfigEntry,
  type ConfigOrigin,
  type ConfigResource,
  readConfigs,
  topicResource,
} from "../configs.ts";
import { nullOn, viaBroker } from "../requests.ts";

/** An effective value, and the brokers that apply it. */
export interface BrokerValue {
  readonly value: string | null;
  readonly brokers: number[];
}

export interface ConfigsByBroker {
  /** Sorted by broker ID. */
  readonly configs: ReadonlyMap<number, readonly ConfigEntry[]>;
  readonly unavailable: readonly number[];
}

/** A broker config as it is set in one source. */
export type Setting = ConfigEntry["synonyms"][number];

const PRECEDENCE: readonly ConfigOrigin[] = ["broker", "cluster", "static", "default"];

/** Maps a topic config, and each broker config that provides its default, to those broker configs. */
const SYNONYMS = new Map(
  Object.entries(TOPIC_SYNONYMS).flatMap(([topicKey, synonyms]) =>
    [topicKey, ...synonyms.map(({ name }) => name)].map((name) => [name, synonyms] as const)
  ),
);

export function isTopicDefault(name: string): boolean {
  return SYNONYMS.has(name);
}

/** In decreasing precedence. `factor` converts a value to the unit of the first one. */
export function synonymsOf(name: string): readonly { name: string; factor: number }[] {
  return SYNONYMS.get(name) ?? [{ name, factor: 1 }];
}

async function readFromEach(
  { cluster, monitor }: MonitoredCluster,
  brokerIds: Iterable<number>,
  resourceOf: (brokerId: number) => ConfigResource,
  keys: readonly string[] | null,
): Promise<ConfigsByBroker> {
  const ids = ascending(brokerIds);
  const nodes = await cluster.nodes();
  const described = await Promise.all(ids.map(async (id) => {
    const node = nodes.find((each) => each.id === id);
    if (node === undefined) return [];
    // A broker may not have learned of a new topic yet.
    const read = () =>
      readConfigs(viaBroker(cluster, node), resourceOf(id), { keys, includeSynonyms: true })
        .catch(nullOn("UNKNOWN_TOPIC_OR_PARTITION"));
    const entries = await ifAvailable(monitor.read(node, read));
    return entries === null ? [] : [[id, entries] as const];
  }));
  const configs = new Map(described.flat());
  return { configs, unavailable: ids.filter((id) => !configs.has(id)) };
}

/** Describes a topic on each broker that has one of its replicas. */
export function readReplicaConfigs(
  monitored: MonitoredCluster,
  topic: string,
  replicas: Iterable<number>,
): Promise<ConfigsByBroker> {
  return readFromEach(monitored, replicas, () => topicResource(topic), null);
}

/** Describes the named broker configs, and their synonyms, on every broker. */
export async function readAllBrokerConfigs(
  monitored: MonitoredCluster,
  names: readonly string[],
): Promise<ConfigsByBroker> {
  const ids = (await registeredBrokers(monitored.cluster)).map(({ id }) => id);
  const keys = new Set(names.flatMap(synonymsOf).map(({ name }) => name));
  return await readFromEach(monitored, ids, brokerResource, [...keys]);
}

export function settingsOf(entries: readonly ConfigEntry[]): Setting[] {
  return entries.flatMap((entry) => [entry, ...entry.synonyms]);
}

/** Makes different spellings of one value equal, such as 1 hour and 3600000 ms. */
function normalize(text: string, factor: number): string {
  const value = text.trim();
  if (/^[+-]?\d+$/.test(value)) {
    const number = BigInt(value);
    return String(number < 0n && factor > 1 ? -1n : number * BigInt(factor));
  }
  return /^(true|false)$/i.test(value) ? value.toLowerCase() : value.replace(/\s*,\s*/g, ",");
}

/** Returns the setting that a broker applies, with its value in the unit of the first synonym. */
export function effectiveSetting(settings: readonly Setting[], key: string): Setting | null {
  for (const { name, factor } of synonymsOf(key)) {
    for (const source of PRECEDENCE) {
      const value = settings.find((each) => each.name === name && each.source === source)?.value;
      if (value != null) return { name, source, value: normalize(value, factor) };
    }
  }
  return null;
}

export function groupByValue(
  { configs }: ConfigsByBroker,
  valueOf: (entries: readonly ConfigEntry[], brokerId: number) => string | null,
): BrokerValue[] {
  const groups = Map.groupBy(configs.keys(), (id) => valueOf(configs.get(id)!, id));
  return Array.from(groups, ([value, brokers]) => ({ value, brokers }));
}

/** Returns the values of a broker config, or those that a topic config has without its override. */
export function defaultValues(described: ConfigsByBroker, name: string): BrokerValue[] {
  const names = [name, ...synonymsOf(name).map((each) => each.name)];
  return groupByValue(described, (entries) => {
    const settings = settingsOf(entries.filter((each) => names.includes(each.name)));
    return effectiveSetting(settings, name)?.value ?? null;
  });
}

/** Returns the topic configs on which the replicas disagree, by name. */
export function replicaDifferences(replicas: ConfigsByBroker): Map<string, BrokerValue[]> {
  const all = [...replicas.configs.values()].flat();
  // An override differs only until every broker has received it.
  const overridden = new Set(
    all.filter(({ source }) => source === "topic").map(({ name }) => name),
  );
  const differences = new Map<string, BrokerValue[]>();
  for (const name of Object.keys(TOPIC_SYNONYMS)) {
    const values = groupByValue(
      replicas,
      (entries) => entries.find((each) => each.name === name)?.value ?? null,
    );
    if (values.length > 1 && !overridden.has(name)) differences.set(name, values);
  }
  return differences;
}
