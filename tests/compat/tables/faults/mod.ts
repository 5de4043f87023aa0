/** The Iceberg sink writes each offset exactly once despite faults, or reports a problem whose remedy works. */
import { deleteTopics } from "../../../../client/admin/topics.ts";
import { resetCommands } from "../../../../connect/data/restore.ts";
import type { Lakehouse } from "../../../support/connect/iceberg/lakehouse.ts";
import { type Report, requireTrue } from "../../report.ts";
import { OperatedNode } from "../operated_node.ts";
import { type Exchange, type Step, STEPS } from "./commit_proxy.ts";
import { Pipeline } from "./pipeline.ts";

type Scenario = (pipeline: Pipeline) => Promise<void>;
type Scenarios = Readonly<Record<string, Scenario>>;

async function requireStatus(exchange: Exchange, expected: number): Promise<void> {
  const status = await exchange.apply();
  requireTrue(status === expected, `the ${exchange.step} got ${status}, not ${expected}`);
}

/** Holds the step. Except for the creation, the tables already have rows. */
async function reach(pipeline: Pipeline, step: Step): Promise<Exchange> {
  if (step !== "table creation") await pipeline.append();
  if (step === "schema change") pipeline.fields.added = "string";
  return await pipeline.hold(step);
}

function faultsAt(step: Step): Scenarios {
  return {
    async [`SIGKILL after the ${step}`](pipeline: Pipeline) {
      await requireStatus(await reach(pipeline, step), 200);
      pipeline.killWorker();
    },
    async [`a lost response to the ${step}`](pipeline: Pipeline) {
      const exchange = await reach(pipeline, step);
      await requireStatus(exchange, 200);
      exchange.fail();
    },
  };
}

const COMMIT_FAULTS: Scenarios = {
  ...Object.fromEntries(STEPS.flatMap((step) => Object.entries(faultsAt(step)))),

  async "SIGKILL before the first upload"(pipeline) {
    await reach(pipeline, "data file upload");
    pipeline.killWorker();
  },

  async "SIGKILL between the last catalog commit and the offset commit"(pipeline) {
    const first = await reach(pipeline, "catalog commit");
    await requireStatus(await pipeline.hold("catalog commit", () => first.forward()), 200);
    pipeline.killWorker();
  },

  async "a gateway retries an applied commit, and returns its conflict"(pipeline) {
    const commit = await reach(pipeline, "catalog commit");
    await requireStatus(commit, 200);
    await commit.forward();
  },

  async "a commit times out, and is applied just before its retry"(pipeline) {
    const late = await reach(pipeline, "catalog commit");
    const retry = await pipeline.hold("catalog commit", () => late.fail(504));
    await requireStatus(late, 200);
    await retry.forward();
  },

  async "a dead writer's commit arrives just before its successor's"(pipeline) {
    const late = await reach(pipeline, "catalog commit");
    await pipeline.produce();
    const next = await pipeline.hold("catalog commit", () => pipeline.killWorker());
    await requireStatus(late, 200);
    await next.forward();
  },

  async "a dead writer's commit arrives after its successor's"(pipeline) {
    const late = await reach(pipeline, "catalog commit");
    pipeline.killWorker();
    await pipeline.append();
    await requireStatus(late, 409);
  },
};

async function outage(pipeline: Pipeline, server: "catalog" | "s3"): Promise<void> {
  await pipeline.append();
  pipeline[server].isDown = true;
  await pipeline.produce();
  await pipeline.node.waitForProblem(pipeline.name, "table_unavailable");
  pipeline[server].isDown = false;
}

async function recreateTopic(pipeline: Pipeline): Promise<void> {
  await pipeline.node.process.withClient((client) => deleteTopics(client, [pipeline.name]));
  await pipeline.createTopic();
  await pipeline.produce();
}

const INCIDENTS: Scenarios = {
  "a catalog outage": (pipeline) => outage(pipeline, "catalog"),
  "an S3 outage": (pipeline) => outage(pipeline, "s3"),

  async "a recreated topic"(pipeline) {
    await pipeline.append();
    await recreateTopic(pipeline);
    await pipeline.verify();
    await pipeline.node.acceptSkipped(pipeline.name);
  },

  async "a topic is recreated while the sink buffers its rows"(pipeline) {
    const { node, name } = pipeline;
    const isBuffering = async () => (await node.api.status(name)).tasks[0].activity !== undefined;
    await node.shell(`takhin connector stop ${name} --wait`);
    await pipeline.configure(3_600_000);
    await pipeline.produce([0]);
    await node.shell(`takhin connector resume ${name}`);
    // The first rows of a run are committed immediately.
    await pipeline.verify();
    await node.waitFor(name, "an empty buffer", async () => !await isBuffering());
    await pipeline.produce([0]);
    await pipeline.consume();
    await node.waitFor(name, "buffered rows", isBuffering);
    const first = await pipeline.hold("catalog commit", () => recreateTopic(pipeline));
    // A config change would stop the task, and interrupt a slow commit of the second table.
    await (await pipeline.hold("catalog commit", () => first.forward())).forward();
    // Only this run of the task knows the old topic, whose committed offsets were deleted with it.
    await node.waitForProblem(name, "records_skipped");
    await pipeline.configure();
    await pipeline.verify();
    await node.acceptSkipped(name);
  },

  async "an input gap"(pipeline) {
    const { node, name } = pipeline;
    await pipeline.append();
    await node.shell(`takhin connector stop ${name} --wait`);
    await pipeline.produce();
    await node.deleteRecords(name);
    await node.shell(`takhin connector resume ${name}`);
    await pipeline.append();
    await node.acceptSkipped(name);
  },

  async "an incompatible schema"(pipeline) {
    const { node, name, fields } = pipeline;
    fields.paid = "boolean";
    await pipeline.append();
    // The sink may still buffer these records when it fails.
    await pipeline.produce([0]);
    fields.paid = "string";
    await pipeline.produce([0]);
    const { cause, remedy } = await node.waitForProblem(name, "schema_incompatible");
    requireTrue(cause.includes("paid"), `the cause does not name the column: ${cause}`);
    const duckDb = await pipeline.lake.reader("DuckDB");
    for (const table of pipeline.tables) {
      await duckDb.sql(`ALTER TABLE lake.${table} RENAME COLUMN paid TO paid_old`);
    }
    await node.follow(remedy);
  },

  async "a dropped table"(pipeline) {
    const { node, name, lake, tables } = pipeline;
    await pipeline.append();
    await (await lake.reader("DuckDB")).sql(`DROP TABLE lake.${tables[1]}`);
    await pipeline.produce();
    await node.follow((await node.waitForProblem(name, "table_lost_rows")).remedy);
    await pipeline.verify();
    await node.resolve(name, "replay_skipped", [tables[0]]);
  },
};

/** Compacts the tables, and expires all snapshots of the sink. */
async function maintain({ lake, tables, catalog }: Pipeline): Promise<void> {
  // A held commit may time out meanwhile, and its retry would add a snapshot.
  catalog.isDown = true;
  const spark = await lake.reader("Spark");
  for (const table of tables) {
    await spark.sql(
      `CALL lake.system.rewrite_data_files(table => '${table}', options => map('rewrite-all', 'true'))`,
    );
    await spark.sql(`CALL lake.system.expire_snapshots('${table}', TIMESTAMP '2999-01-01')`);
    const snapshots = await spark.sql(`SELECT operation FROM lake.${table}.snapshots`);
    requireTrue(
      snapshots.every(({ operation }) => operation === "replace"),
      "an append has not expired",
    );
  }
  catalog.isDown = false;
}

const SLOW_INCIDENTS: Scenarios = {
  /** The successor runs in a copy of the cluster, so that only the catalog can fence the old writer. */
  async "a frozen writer resumes after its successor has committed"(pipeline) {
    const { node, name } = pipeline;
    const resume = `takhin connector resume ${name}`;
    await pipeline.append();
    await node.shell(`takhin connector stop ${name} --wait`);
    await pipeline.produce();
    await using successor = await OperatedNode.start(node);
    const upload = await pipeline.hold("data file upload", () => node.shell(resume));
    const pid = node.workerPid(name);
    Deno.kill(pid, "SIGSTOP");
    try {
      await upload.forward();
      await successor.shell(resume);
      await successor.waitUntilDrained(name, name);
    } finally {
      Deno.kill(pid, "SIGCONT");
    }
  },

  async "a restored cluster reads old records again, and reuses offsets"(pipeline) {
    const { node, name } = pipeline;
    const resume = `takhin connector resume ${name}`;
    await pipeline.append();
    await node.shell(`takhin connector stop ${name} --wait`);
    await pipeline.produce();
    await node.backUp();
    await node.shell(resume);
    await pipeline.append();
    await node.restore();
    await node.shell(resume);
    // The tables' offsets of the other partitions are still those of lost records.
    await pipeline.append([0]);
    pipeline.killWorker();
    await pipeline.append();
    await node.resolve(name, "table_ahead_of_topic", pipeline.tables);
  },

  async "Spark compacts and expires between commits, during one, and before a replay"(pipeline) {
    await pipeline.append();
    await maintain(pipeline);
    const commit = await reach(pipeline, "catalog commit");
    await maintain(pipeline);
    await commit.forward();
    await pipeline.verify();
    await maintain(pipeline);
    await pipeline.node.follow(resetCommands(pipeline.name));
    await pipeline.verify();
    await pipeline.node.resolve(pipeline.name, "replay_skipped", pipeline.tables);
  },

  async "Spark expires a commit whose response is lost"(pipeline) {
    const commit = await reach(pipeline, "catalog commit");
    await requireStatus(commit, 200);
    await maintain(pipeline);
    commit.fail();
  },

  async "Spark rolls a table back"(pipeline) {
    const { node, name, lake, tables: [table] } = pipeline;
    const spark = await lake.reader("Spark");
    await pipeline.append();
    const [{ snapshot_id: id }] = await spark.sql(`SELECT snapshot_id FROM lake.${table}.refs`);
    await pipeline.append();
    await spark.sql(`REFRESH TABLE lake.${table}`);
    await spark.sql(`CALL lake.system.rollback_to_snapshot('${table}', ${id})`);
    await pipeline.produce();
    await node.follow((await node.waitForProblem(name, "table_lost_rows")).remedy);
    await pipeline.verify();
    await node.resolve(name, "replay_skipped", pipeline.tables);
  },
};

export async function checkFaults(report: Report, lake: Lakehouse): Promise<void> {
  const scenarios = report.sample(
    Object.entries({ ...COMMIT_FAULTS, ...INCIDENTS }),
    1,
    ([name]) => name,
  );
  if (report.isSmall) report.notRun("a frozen writer, a restore, Spark's maintenance");
  else scenarios.push(...Object.entries(SLOW_INCIDENTS));
  await using node = await OperatedNode.start();
  for (const [name, scenario] of scenarios) {
    await report.check(`exactly once: ${name}`, async () => {
      await using pipeline = await Pipeline.start(node, lake);
      await scenario(pipeline);
      await pipeline.append();
      await node.waitUntilHealthy(pipeline.name);
    });
  }
}
