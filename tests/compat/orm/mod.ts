/**
 * `orm`: the pipeline of docs/connect/copy-database.md follows the migrations of an application under
 * continuous writes, without a superuser, and with the sink behind PgBouncer.
 */
import { WaitTimeoutError, waitUntil } from "../../../lib/testing/wait.ts";
import { pgBouncerSkipReason } from "../../support/connect/pgbouncer.ts";
import { type Check, type Report, requireTrue } from "../report.ts";
import type { Application, Migration } from "./application.ts";
import { findDifference, type Scope } from "./compare.ts";
import { Deployment, type Format } from "./deployment.ts";
import { DJANGO } from "./django.ts";
import { Operator, POLL_INTERVAL_MS } from "./operator.ts";
import { PRISMA } from "./prisma.ts";
import { RAILS } from "./rails.ts";
import { writeDuring } from "./writer.ts";

/** These span one of the source's catalog checks, which could still raise a false alarm. */
const CLEAN_POLLS = 12;
/** It includes the delay before a remedy, and a restart on busy cores. */
const SETTLE_MS_MAX = 300_000;

/** Runs a migration under writes, and waits until the copy is equal and the status is clean. */
async function observe(deployment: Deployment, migration: Migration): Promise<Operator> {
  await using source = await deployment.postgres.connect("shop");
  await using writer = await deployment.postgres.connect("shop");
  await using target = await deployment.postgres.connect("warehouse");
  const operator = new Operator(deployment);
  let cleanPolls = 0;
  let obstacle: string | null = null;
  const settle = (scope: Scope): Promise<void> =>
    waitUntil(
      async () => {
        obstacle = await operator.poll();
        cleanPolls = obstacle === null ? cleanPolls + 1 : 0;
        if (cleanPolls < CLEAN_POLLS) return false;
        obstacle = await findDifference(source, target, scope);
        return obstacle === null;
      },
      "an equal copy",
      { intervalMs: POLL_INTERVAL_MS, timeoutMs: SETTLE_MS_MAX },
    );
  try {
    await writeDuring(writer, deployment.migrate(migration).then(() => settle("unwritten")));
    await settle("all");
  } catch (error) {
    if (error instanceof WaitTimeoutError) error.message += `; ${obstacle}`;
    throw error;
  }
  return operator;
}

async function requireNoAlarm(deployment: Deployment, migration: Migration): Promise<void> {
  const { alarms } = await observe(deployment, migration);
  // A task can restart between two polls.
  for (const line of deployment.node.log) {
    if (/^(?:task failed|stopping task)/.test(line.message)) alarms.add(JSON.stringify(line));
  }
  requireTrue(alarms.size === 0, [...alarms].join("\n"));
}

async function requireOneActionAtMost(
  deployment: Deployment,
  migration: Migration,
): Promise<string> {
  const { actions } = await observe(deployment, migration);
  requireTrue(actions.length <= 1, `${actions.length} actions:\n${actions.join("\n")}`);
  return actions[0] ?? "no action";
}

async function checkApplication(
  report: Report,
  application: Application,
  format: Format,
): Promise<void> {
  await using deployment = await Deployment.start();
  await deployment.createSourceDatabase();
  await deployment.migrate(application.initial);
  await deployment.followGuide(format);
  const prefix = `${application.name} with ${format}`;
  const checks: Record<string, Check> = {
    [`${prefix}: the first snapshot`]: () => requireNoAlarm(deployment, {}),
  };
  for (const [name, migration] of Object.entries(application.routine)) {
    checks[`${prefix}: ${name}`] = () => requireNoAlarm(deployment, migration);
  }
  for (const [name, migration] of Object.entries(application.others)) {
    checks[`${prefix}: ${name}`] = () => requireOneActionAtMost(deployment, migration);
  }
  await report.checkInOrder(checks);
}

export async function orm(report: Report): Promise<void> {
  const reason = pgBouncerSkipReason();
  if (reason !== null) return report.skip("migrations", reason);
  for (const format of report.sample<Format>(["JSON", "Avro"], 1)) {
    const applications = report.sample([DJANGO, RAILS, PRISMA], 1, ({ name }) => name);
    await Promise.all(
      applications.map((each) => report.runPart(() => checkApplication(report, each, format))),
    );
  }
}
