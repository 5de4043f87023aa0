/**
 * `streams-faults`: three instances of a `takhin/streams` application on three brokers, with continuous input, while
 * instances and brokers are killed and paused. Afterward, every result must be in the output exactly once. It runs
 * against Takhin and then against Apache Kafka. The small size has one fault of each kind, against Takhin.
 *
 * `COMPAT_STREAMS_SEED` repeats a schedule, `COMPAT_STREAMS_BROKERS=takhin` or `kafka` selects one broker, and
 * `COMPAT_STREAMS_FAULTS` selects the faults whose names match a regular expression.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { startKafka, startTakhin } from "../../support/processes/running_node.ts";
import {
  COORDINATION_CONFIGS,
  CoordinationFixture,
} from "../../support/streams/coordination_fixture.ts";
import { MEMBERSHIP_CASES } from "../../support/streams/membership_cases.ts";
import { STARTUP_CASES } from "../../support/streams/startup_cases.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Check, CheckError, type Report, requireTrue } from "../report.ts";
import {
  checkMatches,
  checkTables,
  checkTotals,
  checkWindows,
} from "../streams_library/faults/checker.ts";
import { Deployment, INSTANCES } from "../streams_library/faults/deployment.ts";
import { BROKER_FAULTS, type Fault, INSTANCE_FAULTS } from "../streams_library/faults/faults.ts";
import { referenceUpdates } from "../streams_library/faults/reference.ts";
import { MATCHES, PAYMENTS, TABLES, TOTALS, WINDOWS } from "../streams_library/faults/topology.ts";
import { readRows, Workload, writeTables } from "../streams_library/faults/workload.ts";

const BROKERS = { takhin: startTakhin, kafka: startKafka };
const SELECTED = Deno.env.get("COMPAT_STREAMS_BROKERS")?.split(",") ?? Object.keys(BROKERS);

const FAULT_FILTER = Deno.env.get("COMPAT_STREAMS_FAULTS");

type Steps = Record<string, Check>;

interface Scenario {
  readonly seed: number;
  readonly faults: readonly (readonly [name: string, inject: Fault])[];
}

function chooseFaults(report: Report): Scenario["faults"] {
  const pattern = new RegExp(FAULT_FILTER ?? "");
  return [INSTANCE_FAULTS, BROKER_FAULTS].flatMap((faults) => {
    const matching = Object.entries(faults).filter(([name]) => pattern.test(name));
    return report.sample(matching, 1, ([name]) => name);
  });
}

function faultSteps(deployment: Deployment, workload: Workload, { seed, faults }: Scenario): Steps {
  const random = new SeededRandom(seed);
  const schedule = faults.map((fault) => ({ fault, rank: random.fraction() }))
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
    "the final tables equal those of the test driver": async () =>
      checkTables(await readRows(cluster, TABLES), await referenceUpdates(cluster)),
  };
}

/** Shows that the faults had an effect, and that the checks can fail. A single fault may abort nothing. */
function controlSteps({ cluster }: Deployment): Steps {
  return {
    "the faults aborted output, so that the checks fail with read_uncommitted": async () => {
      const input = await readRows(cluster, PAYMENTS);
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

const directory = (name: string) => emptyDirectory(joinPath(dataDirectory("streams-faults"), name));

async function runFaults(report: Report, broker: keyof typeof BROKERS, scenario: Scenario) {
  await using deployment = await Deployment.create(await directory(broker), BROKERS[broker]);
  await deployment.startBrokers();
  await writeTables(deployment.cluster);
  await using workload = new Workload(deployment.createClient(), scenario.seed);
  const steps: Steps = {
    "three instances that start together share the tasks": async () => {
      await Promise.all(INSTANCES.map((name) => deployment.startInstance(name)));
      await deployment.awaitRecovery();
    },
    ...faultSteps(deployment, workload, scenario),
    "the instances process all input and stop gracefully": async () => {
      await workload.stop();
      await deployment.awaitDrained();
      await Promise.all(Array.from(deployment.instances.values(), (instance) => instance.stop()));
    },
    ...resultSteps(deployment, workload),
    ...report.isSmall || FAULT_FILTER !== undefined ? {} : controlSteps(deployment),
  };
  await report.checkInOrder(
    Object.fromEntries(Object.entries(steps).map(([name, run]) => [`${broker}: ${name}`, run])),
  );
}

/** The system tests run the same cases against Takhin. */
async function checkCoordination(report: Report): Promise<void> {
  const site = await createSite(await directory("coordination"), COORDINATION_CONFIGS);
  await using kafka = await startKafka(site);
  const connection = { bootstrapServers: kafka.bootstrap };
  for (const [title, run] of Object.entries({ ...STARTUP_CASES, ...MEMBERSHIP_CASES })) {
    await report.check(`kafka: ${title}`, () => CoordinationFixture.run(connection, run));
  }
}

export async function streamsFaults(report: Report): Promise<void> {
  const seed = Number(Deno.env.get("COMPAT_STREAMS_SEED") ?? report.seed);
  report.note(`COMPAT_STREAMS_SEED=${seed}`);
  const scenario = { seed, faults: chooseFaults(report) };
  if (SELECTED.includes("takhin")) await runFaults(report, "takhin", scenario);
  if (!SELECTED.includes("kafka")) return;
  if (report.isSmall) return report.notRun("the check for aborted output, Apache Kafka");
  if (FAULT_FILTER === undefined) await checkCoordination(report);
  await runFaults(report, "kafka", scenario);
}
