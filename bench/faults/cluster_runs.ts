/** What the parts that inject faults share: their requirements, their options and their logs. */
import { joinPath } from "../../lib/fs/files.ts";
import { NamespaceNetwork } from "../../tests/support/network/namespace_network.ts";
import { outputOf } from "../../tests/support/processes/run.ts";
import { ProgramError, PROJECT } from "../../tests/support/processes/spawn.ts";
import { whyMountUnavailable } from "../../tests/support/small_disk.ts";
import type { BrokerKind } from "../brokers/broker.ts";
import type { PartContext } from "../parts/part.ts";
import { UnsupportedError } from "../programs.ts";

/** Unlike a part's directory, this one outlives the run, so that late writes can be traced. */
const LOGS_DIRECTORY = joinPath(PROJECT, ".cache/bench/faults");

/** Throws `UnsupportedError`. */
export async function requireFaultInjection(): Promise<void> {
  const reason = await whyMountUnavailable() ?? await NamespaceNetwork.whyUnavailable();
  if (reason !== null) throw new UnsupportedError(`cannot inject faults: ${reason}`);
}

export async function createLogsDirectory(prefix: string): Promise<string> {
  await Deno.mkdir(LOGS_DIRECTORY, { recursive: true });
  return await Deno.makeTempDir({ dir: LOGS_DIRECTORY, prefix: `${prefix}-` });
}

/** `only` is a comma-separated list of substrings. Throws `ProgramError` if one matches nothing. */
export function selectKinds(kinds: readonly string[], only: string): string[] {
  const texts = only.split(",").map((text) => text.trim());
  const unknown = texts.find((text) => !kinds.some((kind) => kind.includes(text)));
  if (unknown !== undefined) {
    throw new ProgramError(`--only ${unknown} selects none of ${kinds.join(", ")}`);
  }
  return kinds.filter((kind) => texts.some((text) => kind.includes(text)));
}

/** Returns a result per broker. A failure is thrown only after all clusters have released their mounts. */
export async function measureClusters<T>(
  { brokers, concurrent }: PartContext,
  measure: (kind: BrokerKind) => Promise<T>,
): Promise<T[]> {
  if (!concurrent) return await Array.fromAsync(brokers, (kind) => measure(kind));
  const outcomes = await Promise.allSettled(brokers.map((kind) => measure(kind)));
  return outcomes.map((outcome) => {
    if (outcome.status === "rejected") throw outcome.reason;
    return outcome.value;
  });
}

/** Returns the sentences of a method on the resources that the nodes share. */
export async function describeSharing(
  { directory, concurrent, brokers }: PartContext,
): Promise<string> {
  // If the images are in memory (tmpfs), fsync costs nothing.
  const backing = await outputOf(["findmnt", "-n", "--output=FSTYPE", "--target", directory]);
  const sharing = concurrent && brokers.length > 1
    ? " The clusters ran at the same time, and shared the CPUs and that file system."
    : "";
  return `The devices' images share one ${backing.trim()} file system.${sharing}`;
}
