/** The `failover` part: the leader moves that a pause and a kill cost a large cluster with little CPU. */
import { isRetriableError } from "../../client/cluster.ts";
import { sumOf } from "../../lib/collections/sum.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { outputOf } from "../../tests/support/processes/run.ts";
import { ProgramError } from "../../tests/support/processes/spawn.ts";
import type { BrokerKind } from "../brokers/broker.ts";
import { createCpuLimit } from "../brokers/cgroup.ts";
import { compilePacedLoad } from "../faults/client_programs.ts";
import {
  createLogsDirectory,
  describeSharing,
  measureClusters,
  requireFaultInjection,
  selectKinds,
} from "../faults/cluster_runs.ts";
import { FaultyCluster } from "../faults/faulty_cluster.ts";
import { compileInterposer } from "../faults/faulty_node.ts";
import { count } from "../faults/figures.ts";
import { PacedLoad } from "../faults/paced_load.ts";
import { rdkafkaVersion } from "../loads/rdkafka.ts";
import type { PartContext } from "../parts/part.ts";
import { atMost, KAFKA, type Reading, Results } from "../results.ts";
import {
  FailoverRun,
  POLL_INTERVAL_MS,
  QUIET_TIMES,
  RECOVERY_MS_MAX,
  UnstableClusterError,
} from "./failover_run.ts";
import { outcomeFigures } from "./figures.ts";
import {
  balancedCount,
  CORES_PER_NODE,
  DOWNTIME_MS,
  idleTopics,
  PAUSES_SECONDS,
  STEPS,
  WORKLOAD,
} from "./steps.ts";

export const FAILOVER_PARTITIONS = 20_000;

/** The image is sparse. Its size determines the number of inodes, of which Kafka needs six per replica. */
const DISK_BYTES_PER_PARTITION = 200_000;
const DISK_BYTES_MIN = 2 ** 30;
/** With the default of five minutes, the returns would make up most of a run. */
const IMBALANCE_CHECK_SECONDS = 15;
/** The 1 GiB of Kafka's start script is not meant for this many partitions. */
const KAFKA_HEAP_GIB = 4;
/** The file descriptors that Kafka needs besides one for each replica. */
const KAFKA_SPARE_FILES = 1000;

interface RunSetup {
  readonly context: PartContext;
  readonly kinds: readonly string[];
  readonly logsDirectory: string;
  readonly interposer: string;
  readonly loadCommand: readonly string[];
  readonly partitions: number;
  readonly kafkaPartitions: number;
}

interface Column {
  readonly readings: readonly Reading[];
  readonly remarks: readonly string[];
}

/** The JVM raises its limit to the hard one, which even root cannot exceed in a container. */
async function openFilesMax(): Promise<number> {
  const limit = (await outputOf(["sh", "-c", "ulimit -Hn"])).trim();
  return limit === "unlimited" ? Infinity : Number(limit);
}

/** An unstable cluster is a result. So is Kafka's failure to create the topics or to accept a write. */
function isResult(error: unknown, { name }: BrokerKind): error is Error {
  return error instanceof UnstableClusterError ||
    (name === KAFKA && (error instanceof ProgramError || isRetriableError(error)));
}

async function measure(kind: BrokerKind, setup: RunSetup): Promise<Column> {
  const { context, interposer, loadCommand: command } = setup;
  const isKafka = kind.name === KAFKA;
  const partitions = isKafka ? setup.kafkaPartitions : setup.partitions;
  const directory = joinPath(setup.logsDirectory, kind.name);
  const checkSeconds = Math.ceil(context.scale * IMBALANCE_CHECK_SECONDS);
  await using cluster = await FaultyCluster.create({
    kind: isKafka ? context.kafka.withHeap(KAFKA_HEAP_GIB) : kind,
    directory,
    imageDirectory: context.directory,
    diskBytes: Math.max(DISK_BYTES_MIN, partitions * DISK_BYTES_PER_PARTITION),
    interposer,
    configs: { "leader.imbalance.check.interval.seconds": `${checkSeconds}` },
  });
  await using resources = new AsyncDisposableStack();
  const { bootstrapServers } = cluster;
  const run = new FailoverRun(cluster, idleTopics(partitions), context.scale);
  const name = isKafka ? "Kafka" : "Takhin";
  const remarks: string[] = [];
  let load: PacedLoad | null = null;
  try {
    cluster.log(`starting on ${bootstrapServers}`);
    await run.createTopics();
    load = resources.use(
      new PacedLoad({ command, bootstrapServers, workload: WORKLOAD, directory }),
    );
    await run.applyAll(setup.kinds, load);
  } catch (error) {
    if (!isResult(error, kind)) throw error;
    cluster.log(`ending the run: ${error.message}`);
    const reason = error.message.replaceAll(`${setup.logsDirectory}/`, "");
    remarks.push(`**${name} did not complete the run, so it lacks rows:** ${reason}.`);
  }
  await load?.stop();
  const lifted = run.outcomes.filter(({ wasLimitLifted }) => wasLimitLifted);
  if (lifted.length > 0) {
    const steps = lifted.map(({ kind, role }) => role === null ? kind : `${kind} (${role})`);
    remarks.push(`${name} settled only without the limit after these steps: ${steps.join(", ")}.`);
  }
  const exits = sumOf(cluster.nodes, ({ exits }) => exits);
  const unmeasured = sumOf(setup.kinds, (kind) => STEPS[kind].roles.length) -
    run.outcomes.filter(({ role }) => role !== null).length;
  const readings = [
    count("partitions", "partitions", partitions, { better: "neither" }),
    count("faults not measured", "faults", unmeasured, { target: atMost(0) }),
    count("unexpected exits", "exits", exits, { target: atMost(0) }),
    ...load === null ? [] : outcomeFigures(run.outcomes, load),
  ];
  return { readings, remarks };
}

async function describeMethod({ context, partitions }: RunSetup): Promise<string> {
  const { topics, pace } = WORKLOAD;
  const seconds = (ms: number): string => `${context.scale * ms / 1000} s`;
  return "Three nodes, each with a network namespace and ext4 on a loop device, have " +
    `${partitions.toLocaleString("en-US")} partitions with a replication factor of 3 and ` +
    `min.insync.replicas=2, and each node leads a third. ${await describeSharing(context)} ` +
    `Once the partitions exist, a cgroup limits each node to 1/${1 / CORES_PER_NODE} of a core. ` +
    `Kafka has a heap of ${KAFKA_HEAP_GIB} GiB. An idempotent librdkafka ${await rdkafkaVersion()} ` +
    `producer with acks=all and default timeouts writes ${topics.length * pace.recordsPerSecond} ` +
    `records of ${pace.recordBytes} bytes per second to ${topics.length} partitions, and latency ` +
    "counts from the scheduled send time. After a step without a fault, each node in turn is " +
    `paused with SIGSTOP for ${
      PAUSES_SECONDS.join(" s, then for ")
    } s. Then a node other than the ` +
    `active controller is killed, and restarted after ${DOWNTIME_MS / 1000} s under the same ` +
    "limit. A step lasts until the cluster has settled: all ISRs are full, all partitions have " +
    `their preferred leaders, and that has held for ${seconds(QUIET_TIMES.afterMoveMs)} ` +
    `(${seconds(QUIET_TIMES.withoutMoveMs)} if no leader moved), according to one Metadata ` +
    `request every ${seconds(POLL_INTERVAL_MS)}. Its leader moves are the increase of all leader ` +
    "epochs, so the loss of a leader without a successor counts too. They include the returns by " +
    "preferred elections, after a pause as after a kill, so one failover of a node costs two moves " +
    "for each partition that it leads. The controller checks for these elections every " +
    `${seconds(IMBALANCE_CHECK_SECONDS * 1000)} instead of 300 s. If a cluster is not healthy ` +
    `after ${RECOVERY_MS_MAX / 1000} s, the limit is lifted for the rest of the step. A row that ` +
    "covers several nodes has the moves of the worst, and the writes of all. Steps differ in " +
    "length, and so do the periods that their shares of writes refer to.";
}

/** `only` selects kinds of faults, and `scale` shortens the waits. */
export async function failover(context: PartContext): Promise<Results> {
  const { brokers, directory, only, failoverPartitions } = context;
  const kinds = selectKinds(Object.keys(STEPS), only);
  await requireFaultInjection();
  // A machine without the controller skips the part before it creates the partitions.
  createCpuLimit(CORES_PER_NODE)[Symbol.dispose]();
  const filesMax = await openFilesMax();
  const setup: RunSetup = {
    context,
    kinds,
    logsDirectory: await createLogsDirectory("failover"),
    interposer: await compileInterposer(directory),
    loadCommand: await compilePacedLoad(directory),
    partitions: balancedCount(failoverPartitions),
    kafkaPartitions: balancedCount(Math.min(failoverPartitions, filesMax - KAFKA_SPARE_FILES)),
  };
  const results = new Results("Failover with many partitions", await describeMethod(setup));
  if (setup.kafkaPartitions < setup.partitions && brokers.some(({ name }) => name === KAFKA)) {
    results.remark(
      `Kafka has only ${setup.kafkaPartitions.toLocaleString("en-US")} partitions, because it ` +
        "keeps a file open for each, and this machine allows a process " +
        `${filesMax.toLocaleString("en-US")} open files.`,
    );
  }
  console.log(`failover: times are in UTC; the logs are in ${setup.logsDirectory}`);
  const columns = await measureClusters(context, (kind) => measure(kind, setup));
  for (const [i, { readings, remarks }] of columns.entries()) {
    for (const { figure, value } of readings) results.record(figure, brokers[i].name, value);
    for (const remark of remarks) results.remark(remark);
  }
  return results;
}
