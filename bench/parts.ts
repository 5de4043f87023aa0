/** All parts of the benchmark, in execution order. */
import { clientResults } from "./client/client.ts";
import { compactionResults } from "./compaction.ts";
import { connect } from "./connect/connect.ts";
import { iceberg } from "./connect/iceberg.ts";
import { slowReads } from "./disk/reads.ts";
import { slowFsync } from "./disk/slow_fsync.ts";
import { slowWrites } from "./disk/writes.ts";
import { failover } from "./failover/failover.ts";
import { FAULT_RUN_MINUTES, faults } from "./faults/faults.ts";
import { consolePart } from "./http/console.ts";
import { isolation } from "./http/isolation.ts";
import { schemas } from "./http/schemas.ts";
import { microResults } from "./micro.ts";
import { mirror } from "./mirror/mirror.ts";
import { overloadResults } from "./overload/overload.ts";
import { wideRequests } from "./overload/wide_requests.ts";
import { afterBulk } from "./parts/after_bulk.ts";
import { cluster } from "./parts/cluster.ts";
import { codecs } from "./parts/codecs.ts";
import { connections } from "./parts/connections.ts";
import { consume } from "./parts/consume.ts";
import { durable } from "./parts/durable.ts";
import { groups } from "./parts/groups.ts";
import { handshakes } from "./parts/handshakes.ts";
import { latency } from "./parts/latency.ts";
import { limit } from "./parts/limit.ts";
import { memory } from "./parts/memory.ts";
import { mix } from "./parts/mix.ts";
import type { Part } from "./parts/part.ts";
import { produce } from "./parts/produce.ts";
import { responsiveness } from "./parts/responsiveness.ts";
import { scrub } from "./parts/scrub.ts";
import { service } from "./parts/service.ts";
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
import { scrape } from "./scrape/scrape.ts";
import { securedCosts } from "./secured/costs.ts";
import { securedOverload } from "./secured/overload.ts";
import { secured } from "./secured/secured.ts";
import { securedLatency } from "./secured/tail_latency.ts";
import { bullMqResults } from "./share/bullmq.ts";
import { delayedJobResults } from "./share/delayed_jobs.ts";
import { idleQueueResults } from "./share/idle_queues.ts";
import { shareScale } from "./share/scale.ts";
import { shareThroughput } from "./share/throughput.ts";
import { storageResults } from "./storage.ts";
import { streams } from "./streams/streams.ts";
import { tiered } from "./tiered/tiered.ts";

/**
 * A part that is not compared with Kafka. `directory` is empty, and the caller removes it
 * afterward.
 */
export type StandalonePart = (
  rounds: number,
  directory: string,
  options: {
    readonly partitions: number;
    readonly only: string;
    readonly scale: number;
  },
) => Promise<Results | TextSection>;

export interface PartEntry {
  readonly summary: string;
  readonly run: { readonly comparison: Part } | { readonly standalone: StandalonePart };
  /** The duration of a part that runs for a fixed time, whatever the number of rounds. */
  readonly minutes?: number;
  /** Set if a round takes longer than those of other parts may. */
  readonly roundMinutesMax?: number;
  /** Set if the part is included in a quick run. */
  readonly essential?: true;
  /** Set if the part runs only when it is named, and not in a full run. */
  readonly extra?: true;
  /** Set if the part uses `warmBrokers`. These parts are adjacent, so that the brokers start once. */
  readonly sharesBrokers?: true;
  /** Set if a full run also measures the checkouts of `--against` in this part. */
  readonly comparesCheckouts?: true;
  /** Set if the part supports `--without-takhin`. */
  readonly runsKafkaAlone?: true;
}

type Flag = Exclude<keyof PartEntry, "summary" | "run" | "minutes" | "roundMinutesMax">;

const entry = (summary: string, run: PartEntry["run"], flags: readonly Flag[]): PartEntry => ({
  summary,
  run,
  ...Object.fromEntries(flags.map((flag) => [flag, true])),
});
const part = (summary: string, comparison: Part, ...flags: Flag[]) =>
  entry(summary, { comparison }, flags);
const shared = (summary: string, comparison: Part, ...flags: Flag[]) =>
  part(summary, comparison, "sharesBrokers", ...flags);
const standalone = (summary: string, standalone: StandalonePart, ...flags: Flag[]) =>
  entry(summary, { standalone }, flags);

export const PARTS: Readonly<Record<string, PartEntry>> = {
  secured: part("three nodes with TLS, SASL and ACLs", secured, "comparesCheckouts"),
  "secured-latency": {
    ...part("their p99 and p99.9, with and without pauses", securedLatency, "comparesCheckouts"),
    minutes: 10,
  },
  "secured-overload": part("the same nodes at twice the sustainable load", securedOverload),
  "secured-costs": part(
    "CPU per GiB by replication factor, with and without TLS",
    securedCosts,
    "extra",
  ),
  memory: part(
    "resident memory when idle and under load",
    memory,
    "essential",
    "comparesCheckouts",
  ),
  startup: part("time to the first response", startup, "essential", "comparesCheckouts"),
  produce: shared("Java and librdkafka producers; CPU", produce, "essential", "comparesCheckouts"),
  consume: shared("Java and librdkafka consumers; CPU", consume, "essential", "comparesCheckouts"),
  latency: shared("end-to-end latency at fixed rates", latency, "essential"),
  unbatched: shared("single-record requests on 50 connections", unbatched, "essential"),
  service: shared("small batches on 200 partitions; CPU per record", service, "comparesCheckouts"),
  limit: shared("CPU per request, next to a minimal server", limit, "comparesCheckouts"),
  throughput: shared("by batch size and connection count", throughput),
  transactions: shared("a transactional producer", transactions),
  codecs: shared("CPU for compressed and encrypted batches", codecs, "comparesCheckouts"),
  mix: part("a fixed ratio of Produce to Fetch requests; CPU", mix, "comparesCheckouts"),
  "after-bulk": part("librdkafka's p99 after bulk writes and reads", afterBulk, "extra"),
  "slow-reads": part(
    "a lagging consumer on a slow disk (needs root)",
    slowReads,
    "comparesCheckouts",
  ),
  "slow-writes": part(
    "producers that outrun a slow disk (needs root)",
    slowWrites,
    "comparesCheckouts",
  ),
  "slow-fsync": part(
    "the default node on a disk with a 10 ms fsync (needs root)",
    slowFsync,
    "extra",
  ),
  durable: {
    ...part("producers that wait for an fsync, on 1 to 2,000 partitions", durable, "extra"),
    // Deleting thousands of logs takes minutes on a disk that discards their blocks.
    minutes: 20,
  },
  tls: part("Java producer and consumer over TLS; CPU", tls),
  handshakes: part("1,000 concurrent TLS handshakes", handshakes),
  cluster: part("three nodes with replication", cluster),
  topics: part("200 topics of 10 partitions", topics),
  responsiveness: part("client latency during long-running operations", responsiveness),
  connections: part("memory of 5,000 idle connections", connections),
  groups: part("1,000 consumer groups that only send heartbeats", groups),
  share: part("Java share consumers; CPU", shareThroughput, "extra"),
  isolation: part(
    "producer latency during heavy HTTP requests",
    isolation,
    "extra",
    "comparesCheckouts",
  ),
  schemas: part("the schema registry and the REST proxy", schemas),
  console: part("metrics and pages with 5,000 topics", consolePart, "extra"),
  scrape: part("scrapes with 10,000 partitions and 1,000 lagging groups", scrape, "extra"),
  soak: part("memory growth and latency drift at half load", soak, "extra"),
  scrub: part("produce throughput and latency with and without scrubbing", scrub, "extra"),
  micro: standalone("microbenchmarks", microResults, "extra"),
  scale: standalone(
    "three nodes with 10,000 partitions: latency, failover, restarts",
    (_rounds, directory, { partitions }) => scaleResults(directory, partitions),
    "extra",
  ),
  "share-scale": part("1,000 share consumers; 10,000 share-partitions", shareScale, "extra"),
  "wide-requests": part("requests that each cover 10,000 partitions", wideRequests, "extra"),
  overload: standalone(
    "how long a producer waits while other clients overload a secured node",
    (_rounds, directory, { only }) => overloadResults(directory, only),
    "extra",
  ),
  storage: standalone("the storage engine compared with raw disk I/O", storageResults, "extra"),
  tiered: part("tiered storage on MinIO: produce, read, memory, idle, clouds", tiered, "extra"),
  connect: part("PostgreSQL CDC compared with Debezium; the sink", connect, "extra"),
  iceberg: {
    ...part("the Iceberg sink: CPU per row and memory", iceberg, "extra"),
    roundMinutesMax: 40,
  },
  streams: part("takhin/streams compared with Kafka Streams", streams, "extra"),
  mirror: part("mirroring compared with MirrorMaker 2; 5,000 partitions", mirror, "extra"),
  client: standalone(
    "takhin/client compared with other JavaScript clients",
    clientResults,
    "extra",
  ),
  bullmq: standalone("takhin/queue next to BullMQ on Redis", bullMqResults, "extra"),
  "delayed-jobs": standalone(
    "takhin/queue with a million delayed jobs",
    delayedJobResults,
    "extra",
  ),
  "idle-queues": standalone("100 idle queues in one process", idleQueueResults, "extra"),
  faults: {
    ...part(
      "write availability during disk, network, clock and process faults (needs root)",
      faults,
      "extra",
      "runsKafkaAlone",
    ),
    // Takhin and Kafka run in turn, and waiting for recovery can prolong each run.
    minutes: 3 * FAULT_RUN_MINUTES,
  },
  failover: {
    ...part(
      "leader moves after a pause and a kill, with 20,000 partitions and little CPU (needs root)",
      failover,
      "extra",
      "runsKafkaAlone",
    ),
    // A cluster that struggles to settle takes several minutes for each step.
    minutes: 150,
  },
  compaction: standalone(
    "log compaction under load",
    (_rounds, directory) => compactionResults(directory),
    "extra",
  ),
};
