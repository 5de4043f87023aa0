/** The offsets and sizes of partitions, and the output of `topic describe`. */
import {
  leaderOffsets,
  leaderSizes,
  type PartitionValues,
} from "../../client/admin/cluster_offsets.ts";
import { configValues, readConfigs, topicResource } from "../../client/admin/configs.ts";
import { partitionName } from "../../client/admin/group_offsets.ts";
import type { MonitoredCluster } from "../../client/availability.ts";
import type { ClusterClient, Node, TopicMetadata } from "../../client/cluster.ts";
import { EARLIEST, EARLIEST_LOCAL, LATEST } from "../../client/consumer/reader.ts";
import { MIRROR_STATE } from "../../config/mirror/keys.ts";
import { type MirrorOverview, mirrorOverview } from "../../config/mirror/overview.ts";
import { printLine } from "../format/output.ts";
import { UNKNOWN } from "../format/result.ts";
import { sizeText } from "../format/size.ts";
import { table } from "../format/table.ts";

/** Null stands for an unknown value. */
interface PartitionStatus {
  readonly partition: number;
  readonly leader: number;
  readonly leaderEpoch: number;
  readonly replicas: readonly number[];
  readonly inSync: readonly number[];
  readonly startOffset: number | null;
  /** The high watermark. */
  readonly endOffset: number | null;
  /** The size on the leader's disk. */
  readonly sizeBytes: number | null;
  /** Only for a tiered topic. Earlier records are only in the object store. */
  readonly localStartOffset?: number | null;
}

export interface TopicStatus {
  readonly name: string;
  readonly id: string;
  /** The topic's overrides, or null if the caller may not read them. */
  readonly configs: Readonly<Record<string, string>> | null;
  readonly partitions: readonly PartitionStatus[];
  /** Only for a topic that a mirror created. */
  readonly mirror?: MirrorOverview;
}

export async function mirrorOf(
  cluster: ClusterClient,
  name: string,
): Promise<MirrorOverview | undefined> {
  const configs = await readConfigs(cluster, topicResource(name), { keys: [MIRROR_STATE] });
  return mirrorOverview(new Map(Object.entries(configValues(configs, "topic")))) ?? undefined;
}

function printMirror({ state, ...notes }: MirrorOverview): void {
  printLine(`  mirror state: ${state}${state === "promoted" ? "" : " (read-only)"}`);
  for (const [label, note] of Object.entries(notes)) {
    if (note !== null) printLine(`    ${label}: ${note}`);
  }
}

/** Returns the partitions of a topic, and a warning for each kind of value that is missing. */
export async function partitionStatuses(
  monitored: MonitoredCluster,
  nodes: readonly Node[],
  { name, partitions }: TopicMetadata,
  isTiered: boolean,
): Promise<{ partitions: PartitionStatus[]; warnings: string[] }> {
  const topic = name!;
  const led = partitions.map((p) => ({ topic, partition: p.partitionIndex, leader: p.leaderId }));
  const offsets = (timestamp: number) => leaderOffsets(monitored, nodes, led, timestamp);
  const [starts, ends, localStarts, sizes] = await Promise.all([
    offsets(EARLIEST),
    offsets(LATEST),
    isTiered ? offsets(EARLIEST_LOCAL) : null,
    leaderSizes(monitored, nodes, led),
  ]);
  const statuses = partitions.map((p) => {
    const valueIn = ({ values }: PartitionValues) =>
      values.get(partitionName(topic, p.partitionIndex)) ?? null;
    return {
      partition: p.partitionIndex,
      leader: p.leaderId,
      leaderEpoch: p.leaderEpoch,
      replicas: p.replicaNodes,
      inSync: p.isrNodes,
      startOffset: valueIn(starts),
      endOffset: valueIn(ends),
      sizeBytes: valueIn(sizes),
      ...localStarts && { localStartOffset: valueIn(localStarts) },
    };
  });
  const warning = (kind: string, ...results: (PartitionValues | null)[]) => {
    const incomplete = results.filter((each) => each !== null && each.values.size < led.length);
    if (incomplete.length === 0) return [];
    const reasons = [...new Set(incomplete.flatMap((each) => [...each!.problems]))].join(", ");
    return [`some ${kind} of ${topic} are unknown: ${reasons || "the leader did not report them"}`];
  };
  return {
    partitions: statuses.sort((a, b) => a.partition - b.partition),
    warnings: [...warning("offsets", starts, ends, localStarts), ...warning("sizes", sizes)],
  };
}

export function printTopicStatus({ name, id, configs, partitions, mirror }: TopicStatus): void {
  const size = (bytes: number | null) => bytes === null ? UNKNOWN : sizeText(bytes);
  const total = partitions.reduce<number | null>(
    (sum, { sizeBytes }) => sum === null || sizeBytes === null ? null : sum + sizeBytes,
    0,
  );
  const isTiered = partitions.some(({ localStartOffset }) => localStartOffset !== undefined);
  const sizeLabel = isTiered ? "local size" : "size";
  printLine(`${name}  id ${id}  partitions ${partitions.length}  ${sizeLabel} ${size(total)}`);
  if (mirror !== undefined) printMirror(mirror);
  if (configs === null) printLine(`  configs ${UNKNOWN}`);
  for (const [key, value] of Object.entries(configs ?? {})) printLine(`  ${key}=${value}`);
  const header = ["PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "START-OFFSET", "END-OFFSET"];
  header.push(...isTiered ? ["LOCAL-START-OFFSET", "LOCAL-SIZE"] : ["SIZE"]);
  const rows = partitions.map((each) => [
    each.partition,
    each.leader < 0 ? "none" : each.leader,
    each.leaderEpoch,
    each.replicas.join(","),
    each.inSync.join(",") || null,
    each.startOffset ?? UNKNOWN,
    each.endOffset ?? UNKNOWN,
    ...isTiered ? [each.localStartOffset ?? UNKNOWN] : [],
    size(each.sizeBytes),
  ]);
  for (const line of table(header, rows)) printLine(`  ${line}`);
}
