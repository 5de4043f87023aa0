/** Queries the free space of other brokers, so that leadership does not circle among full disks. */
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { ErrorCode, errorName, KafkaError } from "../../protocol/errors.ts";
import { DescribeLogDirs } from "../../protocol/messages/35_describe_log_dirs.ts";
import { partitionDirectoryName } from "../../storage/topic_partition.ts";
import { type Clock, sleep } from "../../lib/async/clock.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import type { Partition } from "../replicas/partition.ts";

/** A broker with less than this multiple of its reserve is about to be full too. */
const RESERVE_FACTOR_MIN = 1.5;

/** The partitions that are rejected within this time share one request, and followers catch up. */
const BATCHING_MS = 100;

export interface PeerSpaceOptions {
  readonly nodeId: number;
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly brokers: Pick<PeerConnections, "request">;
  readonly reserveBytesOf: (totalBytes: number) => number;
}

interface Query {
  readonly partitions: Partition[];
  /** Resolves to the names of the logs whose directory has space. */
  readonly result: Promise<ReadonlySet<string>>;
}

export class PeerSpace {
  /** The unsent query of each broker. */
  private readonly queries = new Map<number, Query>();
  private readonly warning: RateLimitedWarning;

  constructor(private readonly options: PeerSpaceOptions) {
    const message = "failed to query the free space of a broker (DescribeLogDirs)";
    this.warning = new RateLimitedWarning(message, options.logger, options.clock);
  }

  /** Counts the other in-sync replicas that are known to have space. Never rejects. */
  async countWithSpace(partition: Partition): Promise<number> {
    const others = partition.image?.isr.filter((id) => id !== this.options.nodeId) ?? [];
    const results = await Promise.all(others.map((id) => this.enqueue(id, partition)));
    return results.filter((names) => names.has(partition.log.name)).length;
  }

  private enqueue(broker: number, partition: Partition): Query["result"] {
    let query = this.queries.get(broker);
    if (query === undefined) {
      const partitions: Partition[] = [];
      const result = this.send(broker, partitions).catch((error) => {
        this.warning.log({ broker, error: String(error) });
        return new Set<string>();
      });
      this.queries.set(broker, query = { partitions, result });
    }
    query.partitions.push(partition);
    return query.result;
  }

  private async send(broker: number, partitions: readonly Partition[]): Query["result"] {
    const { clock, brokers, reserveBytesOf } = this.options;
    await sleep(clock, BATCHING_MS);
    this.queries.delete(broker);
    const topics = Array.from(
      Map.groupBy(partitions, ({ topic }) => topic),
      ([topic, all]) => ({ topic, partitions: all.map(({ index }) => index) }),
    );
    const { errorCode, results } = await brokers.request(broker, DescribeLogDirs, { topics });
    if (errorCode !== ErrorCode.NONE) throw new KafkaError(errorName(errorCode));
    const names = new Set<string>();
    for (const { totalBytes, usableBytes, topics } of results) {
      if (usableBytes <= reserveBytesOf(totalBytes) * RESERVE_FACTOR_MIN) continue;
      for (const { name: topic, partitions } of topics) {
        for (const { partitionIndex: partition, isFutureKey } of partitions) {
          if (!isFutureKey) names.add(partitionDirectoryName({ topic, partition }));
        }
      }
    }
    return names;
  }
}
