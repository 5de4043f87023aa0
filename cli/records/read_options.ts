/** The options that `consume` and `export` share. */
import type { TopicMetadata } from "../../client/cluster.ts";
import type { Isolation } from "../../client/consumer/fetch.ts";
import { ArgumentError, type Arguments, type Option } from "../../lib/text/args.ts";
import type { ClientConfig } from "../connection/client_config.ts";

export const ISOLATION_OPTION: Option = {
  value: "LEVEL",
  choices: ["committed", "uncommitted"],
  summary: "Isolation level: committed or uncommitted (default: committed)",
};

/** The value of an option with a fixed set of values. Throws `ArgumentError`. */
export function choice<T extends string>(
  args: Arguments,
  name: string,
  choices: readonly T[],
): T | undefined {
  const text = args.text(name);
  if (text === undefined) return undefined;
  const selected = choices.find((each) => each === text.toLowerCase());
  if (selected !== undefined) return selected;
  throw new ArgumentError(`--${name}: "${text}" is not one of ${choices.join(", ")}`);
}

/** `--isolation` overrides `isolation.level` of the client properties, and accepts its values too. */
export function isolationFrom(args: Arguments, { readsCommitted }: ClientConfig): Isolation {
  const levels = ["committed", "uncommitted", "read_committed", "read_uncommitted"];
  const level = choice(args, "isolation", levels);
  const isUncommitted = level?.endsWith("uncommitted") ?? readsCommitted === false;
  return isUncommitted ? "uncommitted" : "committed";
}

export function partitionsText(partitions: readonly number[]): string {
  return `${partitions.length === 1 ? "partition" : "partitions"} ${partitions.join(", ")}`;
}

export function openTransactionWarning(partitions: readonly number[]): string {
  const where = partitionsText(partitions);
  return `stopped at an open transaction in ${where}; use --isolation uncommitted to read past it`;
}

/**
 * Returns the partitions selected by `--partition`, or all. Throws `ArgumentError` for an unknown
 * partition.
 */
export function selectedPartitions(args: Arguments, { name, partitions }: TopicMetadata): number[] {
  const all = partitions.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b);
  const selected = args.texts("partition");
  if (selected.length === 0) return all;
  return [...new Set(selected)].map((text) => {
    const partition = all.find((index) => String(index) === text);
    if (partition !== undefined) return partition;
    throw new ArgumentError(`--partition: ${name} has no partition ${text}`);
  });
}
