/** Turns a finished run into the rows of its column. */
import { atLeast, atMost, type Figure, type Reading, type Target } from "../results.ts";
import { sumOf } from "../../lib/collections/sum.ts";
import { FAULTS, ISOLATION } from "./fault_kinds.ts";
import type { AppliedFault, FaultRun } from "./fault_run.ts";
import type { PacedLoad } from "./paced_load.ts";
import { ROLES } from "./schedule.ts";
import type { Losses } from "./verify.ts";
import { countLate, LATE_MS, type Period, SLOW_MS, slowestOf, type Write } from "./write_log.ts";

const AVAILABILITY_PERCENT_MIN = 99.9;

function writesIn(loads: readonly PacedLoad[], periods: readonly Period[]): Write[] {
  return loads.flatMap((load) => periods.flatMap((period) => load.dueIn(period).flat()));
}

export function count(name: string, unit: string, value: number, rest?: Partial<Figure>): Reading {
  return { figure: { name, unit, digits: 0, ...rest }, value };
}

/** Returns the share of the writes that succeeded within `boundMs`. */
export function shareWithin(
  name: string,
  writes: readonly Write[],
  boundMs: number,
  target?: Target,
): Reading {
  const figure: Figure = { name, unit: "%", digits: 3, better: "higher", target };
  return { figure, value: 100 * (1 - countLate(writes, boundMs) / writes.length) };
}

/** Returns the share of the faults' writes that succeeded within `boundMs`, for each producer. */
function sharesWithin(
  boundMs: number,
  loads: readonly PacedLoad[],
  faults: readonly AppliedFault[],
  { suffix = "", target }: { readonly suffix?: string; readonly target?: Target } = {},
): Reading[] {
  return loads.map((load) => {
    const writes = writesIn([load], faults.map(({ period }) => period));
    const name = `writes within ${boundMs / 1000} s${suffix}, ${load.workload.label}`;
    return shareWithin(name, writes, boundMs, target);
  });
}

/** The shares of timely writes. */
export function availabilityFigures(run: FaultRun): Reading[] {
  const { loads, mainLoads, defaultTimeoutLoads, applied } = run;
  const figures = [
    ...sharesWithin(LATE_MS, mainLoads, applied, { target: atLeast(AVAILABILITY_PERCENT_MIN) }),
    ...sharesWithin(LATE_MS, defaultTimeoutLoads, applied),
    ...sharesWithin(SLOW_MS, loads, applied),
  ];
  const others = applied.filter(({ kind }) => kind !== ISOLATION);
  if (others.length === 0 || others.length === applied.length) return figures;
  // An isolated leader cannot redirect its producers, so their request timeout decides the outage.
  const suffix = ` without ${ISOLATION}`;
  const withoutIsolation = [LATE_MS, SLOW_MS]
    .flatMap((boundMs) => sharesWithin(boundMs, loads, others, { suffix }));
  return [...figures, ...withoutIsolation];
}

/** The delays of the clients whose only leader was isolated from its peers. */
export function onePartitionFigures({ applied }: FaultRun): Reading[] {
  const all = applied.flatMap(({ onePartition }) => onePartition);
  return [...Map.groupBy(all, ({ label }) => label)].flatMap(([label, clients]) => {
    const records = clients.flatMap(({ records }) => records);
    return [
      count(`${label}: longest delay`, "ms", Math.round(slowestOf(records).latencyMs)),
      shareWithin(`${label}: records within ${LATE_MS / 1000} s`, records, LATE_MS),
    ];
  });
}

/** The totals of the run, including those that show whether the other figures can be trusted. */
export function totalFigures(run: FaultRun, { lost, duplicated }: Losses): Reading[] {
  const { loads, applied, cluster, waitedMs } = run;
  const counted = writesIn(loads, applied.map(({ period }) => period));
  const uncounted = writesIn(loads, applied.map(({ wait }) => wait));
  const failed = counted.filter(({ outcome }) => outcome !== "acknowledged");
  const missed = applied.filter(({ hadEffect }) => !hadEffect);
  const exits = sumOf(cluster.nodes, ({ exits }) => exits);
  const none = { target: atMost(0) };
  return [
    count("counted writes", "records", counted.length, { better: "neither" }),
    count("failed writes", "records", failed.length),
    count("acknowledged records lost or unreadable", "records", lost, none),
    count("duplicated records", "records", duplicated, none),
    count("unexpected exits", "exits", exits, none),
    count("restarts to force a recovery", "restarts", run.forcedRestarts, none),
    count("faults without effect", "faults", missed.length, none),
    count("waiting for recovery between periods", "s", waitedMs / 1000),
    count("late writes while waiting, not counted", "records", countLate(uncounted)),
  ];
}

/** The slowest write and the late writes of the main producers, for each kind of fault and role. */
export function faultFigures({ mainLoads, applied }: FaultRun): Reading[] {
  return Object.keys(FAULTS).flatMap((kind) =>
    ROLES.flatMap((role) => {
      const faults = applied.filter((fault) => fault.kind === kind && fault.role === role);
      if (faults.length === 0) return [];
      const writes = writesIn(mainLoads, faults.map(({ period }) => period));
      return [
        count(`${kind}, ${role}: slowest write`, "ms", Math.round(slowestOf(writes).latencyMs)),
        count(`${kind}, ${role}: late writes`, "records", countLate(writes)),
      ];
    })
  );
}
