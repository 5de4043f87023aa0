/** Warns about configs that differ between brokers, or that would after a change. */
import { configUnit } from "../../../config/units.ts";
import type { MonitoredCluster } from "../../availability.ts";
import {
  type BrokerValue,
  type ConfigsByBroker,
  defaultValues,
  effectiveSetting,
  groupByValue,
  isTopicDefault,
  readAllBrokerConfigs,
  replicaDifferences,
  type Setting,
  settingsOf,
  synonymsOf,
} from "./differences.ts";
import type { ConfigEdit } from "../configs.ts";
import { nullOn } from "../requests.ts";

export interface ConfigWarning {
  readonly code: "brokersDiffer" | "defaultShadowed" | "replicasDiffer" | "brokersNotCompared";
  readonly message: string;
  readonly remedy: string;
  /** The parts of the message, for translations. */
  readonly values: Record<string, string>;
}

const TIME_UNITS = [["d", 86_400_000], ["h", 3_600_000], ["min", 60_000], ["s", 1_000]] as const;

/** Gives a duration the largest unit that represents it exactly. */
function format(name: string, value: string): string {
  const ms = Number(value);
  if (configUnit(name) !== "milliseconds" || !Number.isSafeInteger(ms) || ms <= 0) return value;
  const [unit, size] = TIME_UNITS.find(([, size]) => ms % size === 0) ?? ["ms", 1];
  return `${ms / size} ${unit}`;
}

function brokerList(ids: readonly number[]): string {
  return `${ids.length === 1 ? "broker" : "brokers"} ${ids.join(", ")}`;
}

function listValues(name: string, values: readonly BrokerValue[]): string {
  return values.map(({ value, brokers }) =>
    `${value === null ? "not set" : format(name, value)} (${brokerList(brokers)})`
  ).join("; ");
}

function notCompared({ unavailable }: ConfigsByBroker): ConfigWarning[] {
  return unavailable.length === 0 ? [] : [{
    code: "brokersNotCompared",
    message: `The configs of ${brokerList(unavailable)} are unavailable, and may differ.`,
    remedy: "Check again when all brokers are online.",
    values: { brokers: unavailable.join(", ") },
  }];
}

function brokersDiffer(name: string, values: string): ConfigWarning {
  return {
    code: "brokersDiffer",
    message: `With this change, ${name} differs between brokers: ${values}. ` +
      "Each broker applies its own value to its replicas.",
    remedy: "To use one value everywhere, set the cluster default and remove the broker overrides.",
    values: { name, values },
  };
}

function defaultShadowed(name: string, ids: readonly number[], values: string): ConfigWarning {
  return {
    code: "defaultShadowed",
    message: `The cluster default of ${name} is overridden on ${brokerList(ids)}. ` +
      `With this change, the values are: ${values}.`,
    remedy: `To apply the default everywhere, remove the override from ${brokerList(ids)}.`,
    values: { name, brokers: ids.join(", "), values },
  };
}

/** The pure part of `brokerChangeWarnings`. */
export function compareBrokerChange(
  described: ConfigsByBroker,
  brokerId: number | null,
  edits: readonly ConfigEdit[],
): ConfigWarning[] {
  const source = brokerId === null ? "cluster" : "broker";
  // The first setting of a name and source applies, so a null value hides the stored one.
  const edited = edits.map(([name, value]): Setting => ({ name, value, source }));
  const after = (id: number, name: string) =>
    effectiveSetting([
      ...brokerId === null || brokerId === id ? edited : [],
      ...settingsOf(described.configs.get(id)!),
    ], name);
  const entries = [...described.configs.values()].flat();
  const names = new Set(edits.map(([name]) => synonymsOf(name)[0].name));
  return [...names].flatMap((name) => {
    if (!entries.some((each) => each.name === name && !each.isSensitive)) return [];
    const values = groupByValue(described, (_, id) => after(id, name)?.value ?? null);
    const listed = listValues(name, values);
    const shadowing = [...described.configs.keys()].filter((id) => {
      const setting = after(id, name);
      return setting?.source === "broker" &&
        setting.value !== effectiveSetting(edited, name)?.value;
    });
    if (brokerId === null && shadowing.length > 0) {
      return [defaultShadowed(name, shadowing, listed)];
    }
    return values.length > 1 && isTopicDefault(name) ? [brokersDiffer(name, listed)] : [];
  }).concat(notCompared(described));
}

/**
 * Returns the warnings for edits to one broker or, for null, to the cluster defaults. The result is the same
 * before and after the edits are applied. It is empty if the client may not describe broker configs.
 */
export async function brokerChangeWarnings(
  monitored: MonitoredCluster,
  brokerId: number | null,
  edits: Iterable<ConfigEdit>,
): Promise<ConfigWarning[]> {
  // Other configs, such as listeners, are meant to differ between brokers.
  const compared = [...edits].filter(([name]) => brokerId === null || isTopicDefault(name));
  if (compared.length === 0) return [];
  const described = await readAllBrokerConfigs(monitored, compared.map(([name]) => name))
    .catch(nullOn("CLUSTER_AUTHORIZATION_FAILED"));
  return described === null ? [] : compareBrokerChange(described, brokerId, compared);
}

/** Returns the warnings for removing the named overrides from a topic. */
export function topicResetWarnings(
  replicas: ConfigsByBroker,
  names: readonly string[],
): ConfigWarning[] {
  return names.filter(isTopicDefault).flatMap((name) => {
    const values = defaultValues(replicas, name);
    return values.length > 1 ? [brokersDiffer(name, listValues(name, values))] : [];
  }).concat(notCompared(replicas));
}

/** Returns a warning for each topic config on which the available replicas disagree. */
export function replicaWarnings(
  replicas: ConfigsByBroker,
): ConfigWarning[] {
  return Array.from(replicaDifferences(replicas), ([name, differing]) => {
    const values = listValues(name, differing);
    return {
      code: "replicasDiffer",
      message: `${name} differs between the replicas of this topic: ${values}.`,
      remedy: `Set ${name} on the topic, or give all brokers the same ${synonymsOf(name)[0].name}.`,
      values: { name, values },
    };
  });
}
