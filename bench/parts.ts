/** All parts of the benchmark, in execution order. */
import { compactionResults } from "./compaction.ts";
import { consolePart } from "./http/console.ts";
import { schemas } from "./http/schemas.ts";
import { microResults } from "./micro.ts";
import { overloadResults } from "./overload/overload.ts";
import { cluster } from "./parts/cluster.ts";
import { connections } from "./parts/connections.ts";
import { consume } from "./parts/consume.ts";
import { groups } from "./parts/groups.ts";
import { handshakes } from "./parts/handshakes.ts";
import { latency } from "./parts/latency.ts";
import { limit } from "./parts/limit.ts";
import { memory } from "./parts/memory.ts";
import type { Part } from "./parts/part.ts";
import { partitions } from "./parts/partitions.ts";
import { produce } from "./parts/produce.ts";
import { responsiveness } from "./parts/responsiveness.ts";
import { soak } from "./parts/soak.ts";
import { startup } from "./parts/startup.ts";
import { throughput } from "./parts/throughput.ts";
import { tls } from "./parts/tls.ts";
import { topics } from "./parts/topics.ts";
import { transactions } from "./parts/transactions.ts";
import { unbatched } from "./parts/unbatched.ts";
import type { TextSection } from "./result_types.ts";
import type { Results } from "./results.ts";
import { scaleResults } from "./scale/scale.ts";
import { storageResults } from "./storage.ts";

/**
 * A part that is not compared with Kafka. `directory` is empty, and the caller removes it
 * afterward.
 */
export type StandalonePart = (
  rounds: number,
  directory: string,
  options: { readonly partitions: number; readonly only: string },
) => Promise<Results | TextSection>;

export interface PartEntry {
  readonly summary: string;
  readonly run: { readonly comparison: Part } | { readonly standalone: StandalonePart };
  /** Set if the part is included in a quick run. */
  readonly essential?: true;
}

export const PARTS: Readonly<Record<string, PartEntry>> = {
  memory: {
    summary: "resident memory when idle and under load",
    run: { comparison: memory },
    essential: true,
  },
  produce: {
    summary: "Java and librdkafka producers; compression; CPU",
    run: { comparison: produce },
    essential: true,
  },
  consume: {
    summary: "Java and librdkafka consumers, from memory and files; CPU",
    run: { comparison: consume },
    essential: true,
  },
  latency: {
    summary: "end-to-end latency at fixed rates",
    run: { comparison: latency },
    essential: true,
  },
  cluster: { summary: "three nodes with replication", run: { comparison: cluster } },
  tls: { summary: "Java producer and consumer over TLS; CPU", run: { comparison: tls } },
  handshakes: { summary: "1,000 concurrent TLS handshakes", run: { comparison: handshakes } },
  unbatched: {
    summary: "single-record requests on 50 connections",
    run: { comparison: unbatched },
    essential: true,
  },
  startup: {
    summary: "time from launch to the first response",
    run: { comparison: startup },
    essential: true,
  },
  topics: { summary: "1,000 topics of 10 partitions", run: { comparison: topics } },
  responsiveness: {
    summary: "client latency during long-running operations",
    run: { comparison: responsiveness },
  },
  console: {
    summary: "metrics, pages and a search with 5,000 topics",
    run: { comparison: consolePart },
  },
  schemas: { summary: "the schema registry and the REST proxy", run: { comparison: schemas } },
  partitions: {
    summary: "creating a topic with 1,000 partitions",
    run: { comparison: partitions },
  },
  connections: { summary: "memory of 5,000 idle connections", run: { comparison: connections } },
  groups: {
    summary: "1,000 consumer groups that only send heartbeats",
    run: { comparison: groups },
  },
  transactions: { summary: "a transactional producer", run: { comparison: transactions } },
  limit: {
    summary: "produce compared with raw socket and file writes",
    run: { comparison: limit },
  },
  throughput: {
    summary: "by record size, batch size, partitions, connections",
    run: { comparison: throughput },
  },
  soak: { summary: "memory growth and latency drift at half load", run: { comparison: soak } },
  scale: {
    summary: "three nodes with 10,000 partitions: latency, failover, restarts",
    run: {
      standalone: (_rounds, directory, { partitions }) => scaleResults(directory, partitions),
    },
  },
  overload: {
    summary: "how long a producer waits while other clients overload a secured node",
    run: { standalone: (_rounds, directory, { only }) => overloadResults(directory, only) },
  },
  storage: {
    summary: "the storage engine compared with raw disk I/O",
    run: { standalone: storageResults },
  },
  compaction: {
    summary: "log compaction under load",
    run: { standalone: (_rounds, directory) => compactionResults(directory) },
  },
  micro: { summary: "microbenchmarks", run: { standalone: microResults } },
};
