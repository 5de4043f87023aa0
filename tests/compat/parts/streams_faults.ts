/**
 * `streams-faults`: three instances of a `takhin/streams` application on three brokers, with continuous input, while
 * instances and brokers are killed and paused. Afterward, every result must be in the output exactly once. It runs
 * against Takhin and then against Apache Kafka.
 *
 * `COMPAT_STREAMS_SEED` repeats a schedule, and `COMPAT_STREAMS_BROKERS=takhin` or `kafka` selects one broker.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import {
  COORDINATION_CONFIGS,
  CoordinationFixture,
} from "../../support/streams/coordination_fixture.ts";
import { MEMBERSHIP_CASES } from "../../support/streams/membership_cases.ts";
import { STARTUP_CASES } from "../../support/streams/startup_cases.ts";
import { createSite, startKafka, startTakhin } from "../nodes.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Check, CheckError, type Report, requireTrue } from "../report.ts";
import { checkMatches, checkTotals, checkWindows } from "../streams_library/faults/checker.ts";
import { Deployment, INSTANCES } from "../streams_library/faults/deployment.ts";
import { FAULTS } from "../streams_library/faults/faults.ts";
import { MATCHES, PAYMENTS, TOTALS, WINDOWS } from "../streams_library/faults/topology.ts";
import { readRows, Workload } from "../streams_library/faults/workload.ts";

const BROKERS = { takhin: startTakhin, kafka: startKafka };
const SELECTED = Deno.env.get("COMPAT_STREAMS_BROKERS")?.split(",") ?? Object.keys(BROKERS);

type Steps = Record<string, Check>;

function faultSteps(deployment: Deployment, workload: Workload, seed: number): Steps {
  const random = new SeededRandom(seed);
  const schedule = Object.entries(FAULTS).map((fault) => ({ fault, rank: random.fraction() }))
    .sort((a, b) => a.rank - b.rank);
  return Object.fromEntries(schedule.map(({ fault: [name, inject] }) => [
    `processing resumes after ${name}`,
    async () => {
      const before = workload.count;
      const victim = await inject(deployment, random);
      await deployment.awaitReplication();
      await deployment.awaitRecovery();
      requireTrue(workload.count > before, "no input was written during the fault");
      return victim;
    },
  ]));
}

function resultSteps({ cluster }: Deployment, workload: Workload): Steps {
  const payments = () => readRows(cluster, PAYMENTS);
  return {
    "each payment updates its total exactly once and in order": async () => {
      const input = await payments();
      requireTrue(input.length === workload.count, `${input.length} of ${workload.count} payments`);
      return checkTotals(input, await readRows(cluster, TOTALS));
    },
    "each window has exactly one final result": async () =>
      checkWindows(await payments(), await readRows(cluster, WINDOWS)),
    "each payment is joined exactly once": async () =>
      checkMatches(await payments(), await readRows(cluster, MATCHES)),
    "the faults aborted output, so that the checks fail with read_uncommitted": async () => {
      const input = await payments();
      const totals = await readRows(cluster, TOTALS, "uncommitted");
      const matches = await readRows(cluster, MATCHES, "uncommitted");
      try {
        checkTotals(input, totals);
        checkMatches(input, matches);
      } catch (error) {
        if (!(error instanceof CheckError)) throw error;
        return `${totals.length + matches.length - 2 * input.length} aborted records`;
      }
      throw new CheckError("the output has no aborted records");
    },
  };
}

async function runFaults(report: Report, broker: keyof typeof BROKERS, path: string, seed: number) {
  await using deployment = await Deployment.create(path, BROKERS[broker]);
  await deployment.startBrokers();
  await using workload = new Workload(deployment.createClient(), seed);
  const steps: Steps = {
    "three instances that start together share the tasks": async () => {
      await Promise.all(INSTANCES.map((name) => deployment.startInstance(name)));
      await deployment.awaitRecovery();
    },
    ...faultSteps(deployment, workload, seed),
    "the instances process all input and stop gracefully": async () => {
      await workload.stop();
      await deployment.awaitDrained();
      await Promise.all(Array.from(deployment.instances.values(), (instance) => instance.stop()));
    },
    ...resultSteps(deployment, workload),
  };
  await report.checkInOrder(
    Object.fromEntries(Object.entries(steps).map(([name, run]) => [`${broker}: ${name}`, run])),
  );
}

/** The system tests run the same cases against Takhin. */
async function checkCoordination(report: Report, directory: string): Promise<void> {
  await using kafka = await startKafka(await createSite(directory, COORDINATION_CONFIGS));
  const connection = { bootstrapServers: kafka.bootstrap };
  for (const [title, run] of Object.entries({ ...STARTUP_CASES, ...MEMBERSHIP_CASES })) {
    await report.check(`kafka: ${title}`, () => CoordinationFixture.run(connection, run));
  }
}

export async function streamsFaults(report: Report): Promise<void> {
  if (report.isSmall) return report.notRun("faults, because each must outlast a session timeout");
  const seed = Number(Deno.env.get("COMPAT_STREAMS_SEED") ?? Math.floor(Math.random() * 2 ** 31));
  report.note(`COMPAT_STREAMS_SEED=${seed}`);
  const directory = (name: string) =>
    emptyDirectory(joinPath(dataDirectory("streams-faults"), name));
  if (SELECTED.includes("kafka")) await checkCoordination(report, await directory("coordination"));
  for (const broker of ["takhin", "kafka"] as const) {
    if (SELECTED.includes(broker)) await runFaults(report, broker, await directory(broker), seed);
  }
}
