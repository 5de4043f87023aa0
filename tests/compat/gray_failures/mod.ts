/**
 * Applies the same gray failures to three Takhin nodes, and then to three Kafka nodes. Takhin must
 * accept writes on every partition during every fault, so it does wherever Kafka does. Kafka's
 * availability is only reported. Both must recover, and lose no acknowledged record.
 */
import { table } from "../../../cli/format/table.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { NamespaceNetwork } from "../../support/network/namespace_network.ts";
import { sleep } from "../../support/sleep.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireTrue } from "../report.ts";
import { selected } from "../selection.ts";
import type { Cause } from "./diagnosis.ts";
import { FAULTS } from "./faults.ts";
import { longestGapMs, PARTITIONS, slowestWriteMs } from "./history.ts";
import { Lab } from "./lab.ts";
import type { System } from "./lab_node.ts";
import { Load } from "./load.ts";
import { record, requireDiagnosis, requireLocalDiagnosis, waitUntilHealthy } from "./operator.ts";

const SYSTEMS: readonly System[] = ["Takhin", "Kafka"];

/** Their diagnosis does not depend on the speed of the machine. */
const SMALL_SIZE_FAULTS = ["dead-dns", "slow-dns", "failing-dns"];

/** Twice the time after which Takhin reports a problem, so that a false alarm can appear too. */
const FAULT_MS_MIN = 20_000;
/** With `FAULT_MS_MIN`, it outlasts the client's request timeout and Kafka's ISR shrink. */
const KAFKA_WRITE_TIMEOUT_MS = 50_000;

interface Trial {
  readonly report: Report;
  readonly lab: Lab;
  readonly load: Load;
  readonly fault: string;
}

const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`;

async function inject({ lab, load, fault }: Trial, repairs: AsyncDisposableStack): Promise<Cause> {
  const controller = await eventually("there is an active controller", async () => {
    const controllerId = await lab.nodes[0].storedController();
    return lab.nodes.find(({ id }) => id === controllerId);
  });
  repairs.defer(() => lab.network.heal());
  const [voter] = lab.peersOf(controller);
  const cause = await FAULTS[fault]({ lab, load, controller, voter, repairs });
  await record(lab, `injected ${fault}: ${JSON.stringify(cause)}`);
  return cause;
}

/** Keeps the fault in place, and returns the partitions that accept no writes at its end. */
async function observe({ report, lab, load, fault }: Trial, cause: Cause): Promise<number[]> {
  const endMs = Date.now() + FAULT_MS_MIN;
  if (lab.system === "Takhin" && cause.kind !== "transient") {
    const expectation = cause.kind === "none" ? "no alarm is raised" : "status names the cause";
    await report.check(
      `Takhin, ${fault}: ${expectation}`,
      () => requireDiagnosis(lab, cause, endMs),
    );
  }
  const local = lab.nodes.find(({ id }) => cause.kind === "dns" && id === cause.id);
  if (lab.system === "Takhin" && local !== undefined) {
    await report.check(
      `Takhin, ${fault}: status names the cause on the affected host`,
      () => requireLocalDiagnosis(lab, local, cause),
    );
  }
  await sleep(Math.max(0, endMs - Date.now()));
  if (lab.system === "Kafka") return await load.findStalled(KAFKA_WRITE_TIMEOUT_MS);
  const stalled = await load.findStalled();
  await report.check(
    `Takhin, ${fault}: every partition accepts writes`,
    () => requireTrue(stalled.length === 0, `partitions ${stalled.join(", ")} do not`),
  );
  return stalled;
}

/** Returns a row of the results, or null if the cluster is unusable for further faults. */
async function runTrial(trial: Trial): Promise<string[] | null> {
  const { report, lab, load, fault } = trial;
  const startMs = Date.now();
  await using repairs = new AsyncDisposableStack();
  const stalled = await observe(trial, await inject(trial, repairs));
  await repairs.disposeAsync();
  const row = [fault, lab.system, seconds(Date.now() - startMs)];
  await record(lab, `repaired ${fault}`);
  const hasRecovered = await report.check(`${lab.system}, ${fault}: recovers`, async () => {
    await load.requireWrites();
    // The elections that restore the balance are not part of the fault.
    const gap = seconds(longestGapMs(load.writes, startMs, Date.now()));
    const writable = `${PARTITIONS.length - stalled.length} of ${PARTITIONS.length}`;
    row.push(writable, gap, seconds(slowestWriteMs(load.writes, startMs)));
    await waitUntilHealthy(lab, load);
    await load.requireWrites();
    return `longest write gap ${gap}`;
  });
  return hasRecovered ? row : null;
}

async function runSystem(report: Report, system: System, faults: string[]): Promise<string[][]> {
  const directory = await emptyDirectory(dataDirectory(`gray_failures/${system.toLowerCase()}`));
  await using lab = await Lab.start(system, directory);
  await using load = await Load.start(lab);
  await load.requireWrites();
  await waitUntilHealthy(lab, load);
  const rows: string[][] = [];
  for (const fault of faults) {
    const row = await runTrial({ report, lab, load, fault });
    if (row === null) break;
    rows.push(row);
  }
  for (const fault of faults.slice(rows.length + 1)) {
    report.skip(`${system}, ${fault}`, "the cluster did not recover from an earlier fault");
  }
  await report.check(`${system}: every acknowledged record is stored`, () => load.verify());
  return rows;
}

export async function grayFailures(report: Report): Promise<void> {
  const reason = await NamespaceNetwork.whyUnavailable();
  if (reason !== null) return report.skip("all faults", reason);
  if (report.isSmall) report.notRun("the other faults, Apache Kafka");
  const faults = selected("COMPAT_GRAY_FAULTS", Object.keys(FAULTS)) ??
    (report.isSmall ? report.sample(SMALL_SIZE_FAULTS, 1) : Object.keys(FAULTS));
  const systems = selected("COMPAT_GRAY_SYSTEMS", SYSTEMS) ??
    (report.isSmall ? ["Takhin"] as const : SYSTEMS);
  const rows: string[][] = [];
  for (const system of systems) rows.push(...await runSystem(report, system, faults));
  rows.sort(([a], [b]) => faults.indexOf(a) - faults.indexOf(b));
  const header = ["FAULT", "SYSTEM", "LASTED", "WRITABLE", "LONGEST-GAP", "SLOWEST-WRITE"];
  for (const line of table(header, rows)) report.note(line);
}
