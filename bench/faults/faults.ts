/** The `faults` part: how many writes succeed in time while one node after another has a fault. */
import { joinPath } from "../../lib/fs/files.ts";
import { ProgramError } from "../../tests/support/processes/spawn.ts";
import type { BrokerKind, Configs } from "../brokers/broker.ts";
import { rdkafkaVersion } from "../loads/rdkafka.ts";
import { GIB, type PartContext } from "../parts/part.ts";
import { KAFKA, type Reading, Results } from "../results.ts";
import { type ClientPrograms, compileClients } from "./client_programs.ts";
import {
  createLogsDirectory,
  describeSharing,
  measureClusters,
  requireFaultInjection,
  selectKinds,
} from "./cluster_runs.ts";
import { DAY_SECONDS, FAULTS, PAUSE_MS, SLOW_LINK_KILOBITS_PER_SECOND } from "./fault_kinds.ts";
import { FaultRun } from "./fault_run.ts";
import { FaultyCluster } from "./faulty_cluster.ts";
import { compileInterposer } from "./faulty_node.ts";
import { availabilityFigures, faultFigures, onePartitionFigures, totalFigures } from "./figures.ts";
import { createSchedule, ROLES, type Schedule } from "./schedule.ts";
import { LIGHT_PACE, MAIN_PACE, MAIN_WORKLOADS, NODE_IDS, type Pace, topicsOf } from "./topics.ts";
import { countLosses, requireIdenticalReplicas } from "./verify.ts";
import { LATE_MS } from "./write_log.ts";

/** One minute for each kind of fault and role. */
export const FAULT_RUN_MINUTES = Object.keys(FAULTS).length * ROLES.length;

/**
 * A broker that has lost its network cannot redirect its producers, so they wait for this timeout however soon
 * the cluster fails over. librdkafka's default of 60 s is far beyond the deadline of a write.
 */
const PRODUCER_CONFIGS = { "socket.timeout.ms": "3000" } as const;

const SEED_BOUND = 1_000_000;

/** What the clusters of a run have in common. */
interface RunSetup {
  readonly schedule: Schedule;
  readonly logsDirectory: string;
  readonly imageDirectory: string;
  readonly interposer: string;
  readonly programs: ClientPrograms;
  readonly mainConfigs: Configs;
}

/** Background work runs within each period, so that it meets every fault. */
function nodeConfigs({ name }: BrokerKind, { periodMs }: Schedule): Configs {
  return {
    "log.retention.ms": `${7 * DAY_SECONDS * 1000}`,
    "log.retention.check.interval.ms": `${Math.ceil(periodMs / 8)}`,
    "leader.imbalance.check.interval.seconds": `${Math.ceil(periodMs / 8000)}`,
    ...name === KAFKA ? {} : { "takhin.log.scrub.interval.ms": `${Math.ceil(periodMs / 2)}` },
  };
}

/** Throws if Takhin loses or duplicates a record, or fails to repair a replica. Kafka may do so. */
async function measure(kind: BrokerKind, setup: RunSetup): Promise<Reading[]> {
  const { schedule, imageDirectory, interposer, programs, mainConfigs } = setup;
  const directory = joinPath(setup.logsDirectory, kind.name);
  await using cluster = await FaultyCluster.create({
    kind,
    directory,
    imageDirectory,
    diskBytes: GIB,
    interposer,
    configs: nodeConfigs(kind, schedule),
  });
  await using run = new FaultRun(cluster, { programs, mainConfigs, directory });
  cluster.log(`starting on ${cluster.bootstrapServers}`);
  await run.start();
  await run.applyAll(schedule);
  const availability = availabilityFigures(run);
  for (const { figure, value } of availability) cluster.log(`${figure.name}: ${value.toFixed(3)}%`);
  const mustBeIntact = kind.name !== KAFKA;
  if (mustBeIntact) {
    await requireIdenticalReplicas(cluster);
    cluster.log("all replicas are intact and identical");
  }
  const losses = await countLosses(run);
  cluster.log(`read back: ${losses.lost} records lost, ${losses.duplicated} duplicated`);
  if (mustBeIntact && losses.lost + losses.duplicated > 0) {
    throw new ProgramError(
      `${kind.name} lost ${losses.lost} acknowledged records and duplicated ${losses.duplicated}; ` +
        `see the logs in ${directory}`,
    );
  }
  return [
    ...availability,
    ...onePartitionFigures(run),
    ...totalFigures(run, losses),
    ...faultFigures(run),
  ];
}

const describePace = ({ recordsPerSecond, recordBytes }: Pace): string =>
  `${recordsPerSecond} records of ${recordBytes} bytes per second`;

async function describeMethod(
  context: PartContext,
  { schedule: { faults, periodMs }, mainConfigs }: RunSetup,
  seed: number,
): Promise<string> {
  const configs = Object.entries({ acks: "all", ...mainConfigs })
    .map(([name, value]) => `${name}=${value}`).join(", ");
  const periodSeconds = periodMs / 1000;
  const lateSeconds = LATE_MS / 1000;
  return "Three nodes, each with a network namespace and ext4 on a loop device, get " +
    `${faults.length} faults (seed ${seed}), one every ${periodSeconds} s. Each kind is applied ` +
    `to the active controller and to another node. A pause lasts ${PAUSE_MS / 1000} s, and any ` +
    `other fault ${periodSeconds / 2} s, which is also Takhin's scrub interval. ` +
    `${await describeSharing(context)} Each of ${
      topicsOf(MAIN_WORKLOADS).length
    } partitions gets ` +
    `${describePace(MAIN_PACE)}, which together exceed the slow link's ` +
    `${SLOW_LINK_KILOBITS_PER_SECOND} kbit/s. Their producers use librdkafka ` +
    `${await rdkafkaVersion()} with idempotence, ${configs} and otherwise default configs, and ` +
    "min.insync.replicas is 2. During the same faults, an idempotent producer of librdkafka and " +
    `one of Java ${context.kafka.version}, both with default timeouts, write ` +
    `${
      describePace(LIGHT_PACE)
    } to each of ${NODE_IDS.length} other partitions. Before a node is ` +
    "isolated from its peers only, two more such producers and a librdkafka consumer start, and " +
    "use one partition that it leads. Their figures cover only that fault, and the consumer's " +
    "include the delay of the write. A delay counts until the end of the period at most. " +
    "Latency counts from the scheduled send time, and a write is late " +
    `if it fails or takes over ${lateSeconds} s. A node that exits is restarted once the fault ` +
    "has ended. The next fault waits for full ISRs and preferred leaders, and the writes during " +
    "that wait are not counted. Takhin's replicas ended up intact and identical.";
}

/** `only` selects kinds of faults, and `scale` shortens the run. FAULT_SEED repeats a schedule. */
export async function faults(context: PartContext): Promise<Results> {
  const { brokers, directory, only, scale, faultMinutes, kafka } = context;
  await requireFaultInjection();
  const seed = Number(Deno.env.get("FAULT_SEED") ?? Date.now() % SEED_BOUND);
  const kinds = selectKinds(Object.keys(FAULTS), only);
  const schedule = createSchedule(kinds, scale * faultMinutes * 60_000, seed);
  const setup: RunSetup = {
    schedule,
    logsDirectory: await createLogsDirectory(`${seed}`),
    imageDirectory: directory,
    interposer: await compileInterposer(directory),
    programs: await compileClients(directory, kafka),
    mainConfigs: { ...PRODUCER_CONFIGS, ...context.producerConfigs },
  };
  const method = await describeMethod(context, setup, seed);
  console.log(
    `faults: FAULT_SEED=${seed}; times are in UTC; the logs are in ${setup.logsDirectory}`,
  );
  const columns = await measureClusters(context, (kind) => measure(kind, setup));
  const results = new Results("Availability under faults", method);
  for (const [i, column] of columns.entries()) {
    for (const { figure, value } of column) results.record(figure, brokers[i].name, value);
  }
  return results;
}
