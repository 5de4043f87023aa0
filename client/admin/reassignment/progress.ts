/** Measures how many bytes the ongoing reassignments have copied, their rate and their ETA. */
import { ascending } from "../../availability.ts";
import type { ClusterClient } from "../../cluster.ts";
import { type Disks, readDisks, replicaSize, sumIfKnown } from "./disks.ts";
import {
  type ClusterPartition,
  listReassignments,
  type OngoingReassignment,
  partitionLabel,
  readNodes,
  readPartitions,
} from "./layout.ts";
import {
  NO_OPERATION,
  type OperationConfigs,
  readOperationConfigs,
  type RecordedOperation,
} from "./operation_configs.ts";

/** Throttled replicas copy in bursts, so rates are averaged over several quota windows. */
const RATE_WINDOW_MS = 30_000;
const SAMPLE_INTERVAL_MS = 1_000;

/** A throttled broker can pause for a whole quota period, so a shorter pause is not a stall. */
const STALL_MS_MIN = 12_000;

interface Bytes {
  readonly bytesCopied: number | null;
  readonly bytesTotal: number | null;
}

interface Speed {
  /** The rate at which the remaining bytes shrink, which is net of new writes. */
  readonly bytesPerSecond: number | null;
  readonly etaMs: number | null;
}

export interface PartitionProgress extends OngoingReassignment, Bytes {
  readonly leader: number | null;
  /** Brokers that are down, and without which the reassignment cannot complete. */
  readonly waitingFor: number[];
}

export interface ProgressSummary extends Bytes, Speed {
  readonly operation: Pick<RecordedOperation, "kind" | "broker" | "startedAt"> | null;
  readonly partitionsLeft: number;
  readonly partitionsTotal: number;
  readonly throttleBytesPerSecond: number | null;
  readonly waitingFor: number[];
}

export interface ReassignmentReport {
  readonly partitions: readonly (PartitionProgress & Speed)[];
  /** Null if no reassignment is in progress. */
  readonly summary: ProgressSummary | null;
}

const bytesLeft = ({ bytesCopied, bytesTotal }: Bytes): number | null =>
  bytesCopied === null || bytesTotal === null ? null : bytesTotal - bytesCopied;

function progressOf(
  ongoing: OngoingReassignment,
  current: ClusterPartition | undefined,
  up: ReadonlySet<number>,
  disks: Disks,
): PartitionProgress {
  const { replicas, adding, removing } = ongoing;
  const leader = current?.leader ?? null;
  const size = replicaSize(disks, leader, ongoing);
  const copiedBy = (id: number): number | null => {
    if (size === null || current!.inSync.includes(id)) return size;
    const copied = replicaSize(disks, id, ongoing) ?? (disks.get(id)?.isComplete ? 0 : null);
    // Replicas compact and delete segments independently, so a follower can be larger.
    return copied === null ? null : Math.min(copied, size);
  };
  // The controller lowers a replication factor only if all remaining replicas are in the ISR.
  const required = adding.length < removing.length
    ? replicas.filter((id) => !removing.includes(id))
    : adding;
  return {
    ...ongoing,
    leader,
    bytesCopied: sumIfKnown(adding.map(copiedBy)),
    bytesTotal: sumIfKnown(adding.map(() => size)),
    waitingFor: ascending(
      (current?.leader === null ? replicas : required).filter((id) => !up.has(id)),
    ),
  };
}

export async function readPartitionProgress(
  cluster: ClusterClient,
  ongoing: readonly OngoingReassignment[],
): Promise<PartitionProgress[]> {
  const up = (await readNodes(cluster)).nodes.filter(({ isUp }) => isUp);
  const partitions = await readPartitions(cluster, [...new Set(ongoing.map(({ topic }) => topic))]);
  const byLabel = new Map(partitions.map((each) => [partitionLabel(each), each]));
  const disks = await readDisks(cluster, up, ongoing);
  const upIds = new Set(up.map(({ id }) => id));
  return ongoing.map((each) => progressOf(each, byLabel.get(partitionLabel(each)), upIds, disks));
}

interface Sample {
  readonly atMs: number;
  /** Changes if partitions are canceled, which must not look like progress. */
  readonly key: string;
  /** The remaining bytes by partition label; null if unknown. */
  readonly left: ReadonlyMap<string, number | null>;
}

function speedOf(before: number | null, now: number | null, elapsedMs: number): Speed {
  if (before === null || now === null || (before <= now && elapsedMs < STALL_MS_MIN)) {
    return { bytesPerSecond: null, etaMs: null };
  }
  const bytesPerMs = Math.max(0, before - now) / elapsedMs;
  return {
    bytesPerSecond: Math.round(bytesPerMs * 1000),
    etaMs: bytesPerMs > 0 ? Math.round(now / bytesPerMs) : null,
  };
}

/** Derives rates from successive reports. It retains one sample per second of the rate window. */
export class ProgressMeter {
  private samples: Sample[] = [];
  /** The highest total of an operation. It includes the growth of partitions that have completed. */
  private peak = { key: "", bytes: 0 };

  /** `planned` supplies the totals if the cluster has not recorded the operation. */
  constructor(private readonly planned: RecordedOperation | null = null) {}

  async read(cluster: ClusterClient): Promise<ReassignmentReport> {
    const ongoing = await listReassignments(cluster);
    if (ongoing.length === 0) {
      this.samples = [];
      return { partitions: [], summary: null };
    }
    const configs = await readOperationConfigs(cluster) ?? NO_OPERATION;
    const partitions = await readPartitionProgress(cluster, ongoing);
    const operation = configs.operation ?? this.planned;
    return this.measure(partitions, { ...configs, operation }, cluster.clock.monotonic());
  }

  /** Adds a sample. Returns the oldest one that it can be compared with. */
  private addSample(sample: Sample): Sample | undefined {
    const isKnown = ({ left }: Sample) => left.values().every((bytes) => bytes !== null);
    this.samples = this.samples.filter(({ atMs }) => sample.atMs - atMs <= RATE_WINDOW_MS);
    const isSpaced = ({ atMs }: Sample) => sample.atMs - atMs >= SAMPLE_INTERVAL_MS;
    const earlier = this.samples.filter((each) =>
      isSpaced(each) && each.key === sample.key &&
      sample.left.keys().every((label) => each.left.has(label))
    );
    if (this.samples.every(isSpaced)) this.samples.push(sample);
    return earlier.find(isKnown) ?? earlier[0];
  }

  private totalBytes(
    partitions: readonly PartitionProgress[],
    operation: RecordedOperation | null,
  ): number | null {
    const ongoing = sumIfKnown(partitions.map(({ bytesTotal }) => bytesTotal));
    if (operation === null || (ongoing === null && operation.bytes === null)) return ongoing;
    const key = JSON.stringify(operation);
    const earlier = this.peak.key === key ? this.peak.bytes : 0;
    this.peak = { key, bytes: Math.max(earlier, ongoing ?? 0, operation.bytes ?? 0) };
    return this.peak.bytes;
  }

  measure(
    partitions: readonly PartitionProgress[],
    { operation, throttleBytesPerSecond }: OperationConfigs,
    atMs: number,
  ): ReassignmentReport {
    const left = new Map(partitions.map((each) => [partitionLabel(each), bytesLeft(each)]));
    const earlier = this.addSample({ atMs, key: JSON.stringify(operation), left });
    const elapsedMs = atMs - (earlier?.atMs ?? atMs);
    const totalLeft = sumIfKnown([...left.values()]);
    const bytesTotal = this.totalBytes(partitions, operation);
    const waitingFor = ascending(partitions.flatMap((each) => each.waitingFor));
    const speed = speedOf(
      earlier === undefined ? null : sumIfKnown([...earlier.left.values()]),
      totalLeft,
      elapsedMs,
    );
    return {
      partitions: partitions.map((each) => ({
        ...each,
        ...speedOf(earlier?.left.get(partitionLabel(each)) ?? null, bytesLeft(each), elapsedMs),
      })),
      summary: {
        operation: operation &&
          { kind: operation.kind, broker: operation.broker, startedAt: operation.startedAt },
        partitionsLeft: partitions.length,
        partitionsTotal: Math.max(partitions.length, operation?.partitions ?? 0),
        bytesCopied: bytesTotal === null || totalLeft === null ? null : bytesTotal - totalLeft,
        bytesTotal,
        bytesPerSecond: speed.bytesPerSecond,
        etaMs: waitingFor.length > 0 ? null : speed.etaMs,
        throttleBytesPerSecond,
        waitingFor,
      },
    };
  }
}
