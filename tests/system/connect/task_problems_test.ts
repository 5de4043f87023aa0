/** A PostgreSQL source's problems reach the operator, and the commands in their remedies work. */
import { run } from "../../../cli/testing/run.ts";
import { deleteRecords } from "../../../client/admin/topics.ts";
import type { TaskProblem } from "../../../connect/data/task_problem.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { CdcDatabase } from "../../support/connect/cdc/cdc_database.ts";
import { POLL } from "../../support/connect/connect_api.ts";
import { ConnectNode, fileSink, waitForLines } from "../../support/connect/connect_node.ts";
import { postgresTest } from "../../support/connect/postgres.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const TOPIC = "shop.public.t";
const SOURCE = {
  "connector.class": "PostgresConnector",
  "value.converter": "AvroConverter",
  "errors.tolerance": "all",
};

async function takhin({ httpUrl, node }: ConnectNode, command: string): Promise<string> {
  const target = command.startsWith("connector")
    ? ["--url", `${httpUrl}/connect`]
    : ["-b", `127.0.0.1:${node.port}`];
  const { code, out, err } = await run(...command.split(" "), ...target);
  assertEquals(code, 0, err);
  return out;
}

/** Waits for a problem with `public.t` in the status, the health report and the CLI. */
async function reported(connect: ConnectNode, code: string): Promise<TaskProblem> {
  const find = async (): Promise<TaskProblem | undefined> =>
    (await connect.api.status("a")).tasks[0].problems?.find((each) => each.code === code);
  const problem = await waitFor(find, code, POLL);
  const { problems } = await (await fetch(`${connect.httpUrl}/health`)).json();
  assertStringIncludes(JSON.stringify(problems), `Connector a, table public.t: ${problem.cause}`);
  assertStringIncludes(await takhin(connect, "connector describe a"), problem.remedy);
  return problem;
}

async function applyRemedy(connect: ConnectNode, { remedy }: TaskProblem): Promise<void> {
  for (const [, command] of remedy.matchAll(/`takhin (.*?)`/g)) await takhin(connect, command);
}

const CASES: Record<string, (connect: ConnectNode, db: CdcDatabase) => Promise<void>> = {
  async "a paused source releases its slot, and resumes without a gap"(connect, db) {
    await takhin(connect, "connector pause a --wait");
    await db.sql("INSERT INTO t VALUES (2)");
    await db.untilSlotsAreIdle();
    await takhin(connect, "connector resume a");
    assertEquals((await connect.waitForValues(TOPIC, 2)).length, 2);
  },

  async "a rejected schema is not skipped, and names its column"(connect, db) {
    await db.sql(`ALTER TABLE t ADD c text NOT NULL DEFAULT 'x';
      ALTER TABLE t ALTER c DROP DEFAULT; INSERT INTO t VALUES (3, '', '')`);
    const problem = await reported(connect, "schema_rejected");
    assertStringIncludes(problem.cause, "column c was added");
    await applyRemedy(connect, problem);
    await connect.waitForValues(TOPIC, 3);
  },

  async "a skipped row is reported until a snapshot has sent it"(connect, db) {
    await db.sql(`INSERT INTO t SELECT 4, string_agg(md5(i::text), ''), ''
      FROM generate_series(1, 80000) i`);
    await reported(connect, "records_skipped");
    await takhin(connect, "connector stop a --wait");
    await takhin(connect, "connector resume a");
    await applyRemedy(connect, await reported(connect, "records_skipped"));
    const isComplete = async (): Promise<boolean> =>
      /^(?!.*skipped change).*COMPLETED/s.test(await takhin(connect, "connector describe a"));
    await waitUntil(isComplete, "the snapshot", POLL);
    const values = await connect.waitForValues(TOPIC, 7);
    assertEquals(values.filter((value) => (value?.length ?? 0) > 2 ** 21).length, 1);
  },

  async "a snapshot that waits is activity in the status"(connect, db) {
    const isShown = async (): Promise<boolean> =>
      /Activity of task 0: The snapshot is waiting/.test(
        await takhin(connect, "connector describe a"),
      );
    await db.sql("BEGIN; SELECT txid_current()");
    await takhin(connect, "connector snapshot a --table public.t");
    await waitUntil(isShown, "the activity", POLL);
    await db.sql("COMMIT");
    await waitUntil(async () => !await isShown(), "the end of the activity", POLL);
  },

  async "either remedy clears the deleted input of a sink"(connect) {
    const untilProblems = (count: number): Promise<readonly TaskProblem[]> =>
      waitFor(
        async () => {
          const [{ state, problems = [] }] = (await connect.api.status("s")).tasks;
          return state === "RUNNING" && problems.length === count ? problems : null;
        },
        `${count} problems`,
        POLL,
      );
    using client = connect.client();
    const config = fileSink(connect.files.join("out"), TOPIC);
    await connect.api.put("s", { ...config, "value.converter": "AvroConverter" });
    for (const remedy of ["snapshot a --table public.t --wait", "dismiss s"]) {
      await takhin(connect, "connector stop s --wait");
      await takhin(connect, "connector snapshot a --table public.t --wait");
      await deleteRecords(client, TOPIC, [{ partition: 0, offset: -1 }]);
      await takhin(connect, "connector resume s");
      assertStringIncludes((await untilProblems(1))[0].cause, `${TOPIC} were deleted`);
      await takhin(connect, `connector ${remedy}`);
      await untilProblems(0);
    }
    const reasons = connect.node.logger.of("stopping task").map(({ fields }) => fields.reason);
    assertStringIncludes(reasons.join(), "the connector was stopped");
  },

  async "a dismissed problem is reported again if it recurs"(connect, db) {
    const isClean = async (): Promise<boolean> => {
      const [task] = (await connect.api.status("a")).tasks;
      return task.state === "RUNNING" && task.problems === undefined;
    };
    for (let round = 0; round < 2; round++) {
      await waitUntil(isClean, "a clean status", POLL);
      const body = { tables: ["public.t"] };
      assertEquals((await connect.api.send("POST", "/connectors/a/dismissals", body)).status, 409);
      await db.sql("ALTER TABLE t ALTER c TYPE text USING c || ''");
      await takhin(connect, "connector restart a");
      const problem = await reported(connect, "column_changed");
      await applyRemedy(connect, { ...problem, remedy: problem.remedy.split("Otherwise")[1] });
    }
  },

  async "the slot of a stopped connector is denied to another one"(connect, db) {
    await takhin(connect, "connector stop a --wait");
    const config = db.config({ ...SOURCE, "topic.prefix": "b" });
    const { body } = await connect.api.send("PUT", "/connectors/b/config", config);
    assertStringIncludes(JSON.stringify(body), "debezium on this server belongs to connector a");
  },
};

postgresTest("connect problems", async (t) => {
  await using db = await CdcDatabase.start();
  await using logs = await TemporaryDirectory.create();
  await using connect = await ConnectNode.start({ "takhin.audit.log": logs.join("audit") });
  await db.sql("CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1)");
  await connect.api.put("a", db.config(SOURCE));
  await connect.waitForValues(TOPIC, 1);
  for (const [name, check] of Object.entries(CASES)) await t.step(name, () => check(connect, db));
  await t.step("dismissals are audited", async () => {
    const events = [/"dismiss".*"s".*records_skipped/, /"dismiss".*"a".*public\.t.*column_changed/];
    await waitForLines(
      logs.join("audit"),
      (lines) => events.every((each) => each.test(lines.join("\n"))),
    );
  });
});
