/**
 * `debezium`: Kafka Connect with Debezium and Takhin capture the same database with the same config,
 * and must return the same REST responses and write the same records. Only their slots and the
 * URLs of their schema registries differ. Takhin adds `problems` to a task's status, so each case
 * lists the expected ones.
 *
 * The reference for Avro is Confluent's own AvroConverter 7.0.1, as Apache Pulsar republishes it (see
 * `install/avro_converter.xml`). Each runtime has a separate Takhin schema registry. The subjects,
 * their versions, the text of each schema and the bytes after the schema ID are compared.
 */
import { ClusterClient } from "../../../client/cluster.ts";
import type { TaskProblem } from "../../../connect/data/task_problem.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { type CdcCase, END_SQL, TEMPLATE_SQL } from "../../support/connect/cdc/cases.ts";
import { connectionConfig } from "../../support/connect/cdc/connection_config.ts";
import { POSTGRES_SKIP_REASON, PostgresServer } from "../../support/connect/postgres.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { startTakhin } from "../../support/processes/running_node.ts";
import { AvroRegistry } from "../connect/avro_registry.ts";
import { AVRO, DEBEZIUM_CASES, type DebeziumCase } from "../connect/debezium_cases.ts";
import { describeTopic } from "../connect/debezium_records.ts";
import { JavaConnect } from "../connect/java_connect.ts";
import type { RestCase } from "../connect/rest_cases.ts";
import { RestClient } from "../connect/rest_client.ts";
import { describeResponse, sendCase } from "../connect/rest_runner.ts";
import { CONNECT_PLUGIN_PATH, dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";

const CONNECTOR = "io.debezium.connector.postgresql.PostgresConnector";
const CONCURRENT_CASES = 4;
/** They have every column type, in the default modes. */
const SMALL_CASES = ["types", "avro_types"];

interface Runtime {
  readonly name: "java" | "takhin";
  readonly rest: RestClient;
  readonly client: ClusterClient;
  readonly registry: AvroRegistry;
}

interface Setup {
  readonly postgres: PostgresServer;
  readonly runtimes: readonly Runtime[];
  readonly directory: string;
}

function configOf({ postgres }: Setup, { name, config }: CdcCase, runtime: Runtime) {
  return {
    name,
    "connector.class": CONNECTOR,
    ...connectionConfig(postgres),
    "database.dbname": name,
    "plugin.name": "pgoutput",
    "topic.prefix": name,
    "slot.name": `${name}_${runtime.name}`,
    ...config["value.converter"] === AVRO && {
      "key.converter.schema.registry.url": runtime.registry.url,
      "value.converter.schema.registry.url": runtime.registry.url,
    },
    ...config,
  };
}

async function send({ rest, name, registry }: Runtime, restCase: RestCase): Promise<string> {
  return describeResponse(await sendCase(rest, "DIR", restCase), "DIR", restCase)
    .replace(`_${name}"`, '"').replaceAll(registry.url, "REGISTRY");
}

/** Calls the runtimes one after the other, because both would create the publication. */
async function requireSameFrom(
  { runtimes }: Setup,
  what: string,
  describe: (runtime: Runtime) => Promise<string>,
): Promise<void> {
  const expected = await describe(runtimes[0]);
  requireSame(await describe(runtimes[1]), expected, what);
}

async function capture(setup: Setup, testCase: CdcCase): Promise<void> {
  const { name } = testCase;
  await using sql = await setup.postgres.connect(name);
  await sql.query(`${TEMPLATE_SQL};${testCase.setup}`);
  await requireSameFrom(setup, "response to the creation", async (runtime) => {
    const body = { name, config: configOf(setup, testCase, runtime) };
    const response = await send(runtime, { request: "POST /connectors", body });
    requireTrue(response.includes('"status": 201'), response);
    await eventually(`${runtime.name} streams`, async (observe) => {
      observe((await runtime.rest.call("GET", `/connectors/${name}/status`)).text);
      const { rows } = await sql.query(`SELECT FROM pg_stat_activity
        WHERE query ~ '^START_REPLICATION SLOT "?${name}_${runtime.name}'`);
      return rows[0];
    });
    return response;
  });
  for (const change of testCase.changes) await sql.query(change);
  const { rows: [{ lsn }] } = await sql.query("SELECT pg_current_wal_insert_lsn() - '0/0' AS lsn");
  await sql.query(END_SQL);
  // Java's producer can deliver the last record before those of other topics, but its offset waits for all.
  for (const { name: runtime, rest } of setup.runtimes) {
    await eventually(`${runtime} has committed LSN ${lsn}`, async (observe) => {
      const { text } = await rest.call("GET", `/connectors/${name}/offsets`);
      observe(`${text} ${(await rest.call("GET", `/connectors/${name}/status`)).text}`);
      return BigInt(/"lsn":(\d+)/.exec(text)?.[1] ?? 0) >= BigInt(lsn!) || undefined;
    });
  }
}

async function compareRecords(setup: Setup, { name }: CdcCase): Promise<string> {
  const [expected, actual] = await Promise.all(setup.runtimes.map(async (runtime) => {
    const path = `/connectors/${name}/topics`;
    const listTopics = async (): Promise<string[]> =>
      JSON.parse((await runtime.rest.waitFor(path, /the_end/)).text)[name].topics;
    const read = (topic: string) => describeTopic(runtime.client, runtime.registry, topic);
    const end = (await listTopics()).find((topic) => topic.endsWith("the_end"))!;
    await eventually("the last tombstone is written", async () => {
      return (await read(end)).includes("(null)") || undefined;
    });
    const lines = (await Promise.all((await listTopics()).sort().map(read))).flat();
    lines.push(...await runtime.registry.describeSubjects(`${name}.`));
    // One field per line makes a failure show the field that differs.
    const text = lines.join("\n").replaceAll(',"', ',\n"');
    await Deno.writeTextFile(joinPath(setup.directory, `${name}.${runtime.name}.txt`), text);
    return text;
  }));
  requireSame(actual, expected, `${name}.takhin.txt`);
  return `${actual.match(/^\S+-\d$/gm)!.length} records`;
}

async function compareResponses(setup: Setup, testCase: CdcCase): Promise<void> {
  const path = `/connectors/${testCase.name}`;
  const cases: RestCase[] = [
    { request: `GET ${path}` },
    { request: `GET ${path}/status`, view: "without problems" },
    { request: `GET ${path}/topics` },
  ];
  for (const each of cases) {
    await requireSameFrom(setup, each.request, (runtime) => send(runtime, each));
  }
  // The other fields of an offset are specific to each implementation.
  await requireSameFrom(setup, "offsets", async ({ rest }) => {
    const { offsets } = JSON.parse((await rest.waitFor(`${path}/offsets`, /"lsn":\d/)).text);
    return JSON.stringify(offsets.map(({ partition }: { partition: unknown }) => partition));
  });
}

/** A status without problems must omit the field, as Kafka Connect's does. */
async function checkProblems({ runtimes }: Setup, { name, problems }: DebeziumCase): Promise<void> {
  const { rest } = runtimes.find((runtime) => runtime.name === "takhin")!;
  const [task] = JSON.parse((await rest.call("GET", `/connectors/${name}/status`)).text).tasks;
  const actual = task.problems?.map(({ code, table }: TaskProblem) => `${code} ${table}`);
  requireSame(JSON.stringify({ problems: actual }), JSON.stringify({ problems }), "task status");
}

async function compareCase(setup: Setup, testCase: DebeziumCase, report: Report): Promise<void> {
  const { name } = testCase;
  if (!await report.check(`${name}: creation and capture`, () => capture(setup, testCase))) return;
  await report.check(`${name}: records`, () => compareRecords(setup, testCase));
  await report.check(`${name}: REST responses`, () => compareResponses(setup, testCase));
  await report.check(`${name}: task problems`, () => checkProblems(setup, testCase));
  const request = `DELETE /connectors/${name}`;
  await report.check(
    `${name}: deletion`,
    () => requireSameFrom(setup, request, (runtime) => send(runtime, { request })),
  );
}

async function compareValidation(setup: Setup, testCase: CdcCase, report: Report): Promise<void> {
  const request = `PUT /connector-plugins/${CONNECTOR}/config/validate`;
  const changes = [{}, { "database.password": "other" }, { "decimal.handling.mode": "other" }];
  for (const change of changes) {
    await report.check(
      `validation of ${JSON.stringify(change)}`,
      () =>
        requireSameFrom(setup, "invalid keys", (runtime) => {
          const body = { ...configOf(setup, testCase, runtime), ...change };
          return send(runtime, { request, body, view: "invalid keys" });
        }),
    );
  }
}

async function startNode(directory: string, registry: string, connect: string) {
  const addresses = Object.entries({ http: "", proxy: "", registry, connect })
    .map(([service, address]) => [`takhin.${service}.address`, address]);
  return startTakhin(await createSite(directory, Object.fromEntries(addresses)));
}

export async function debezium(report: Report): Promise<void> {
  if (POSTGRES_SKIP_REASON !== null) return report.skip("Debezium", POSTGRES_SKIP_REASON);
  const directory = await emptyDirectory(dataDirectory("debezium"));
  const [connect, registry, javaRegistry] = Array.from(
    { length: 3 },
    () => `${HOST}:${freePort()}`,
  );
  const cases = DEBEZIUM_CASES.filter(({ name }) => !report.isSmall || SMALL_CASES.includes(name));
  // Deleting a connector does not drop its slot.
  const settings = { max_replication_slots: String(2 * cases.length + 1) };
  await using postgres = await PostgresServer.start({ settings });
  await using node = await startNode(joinPath(directory, "takhin"), registry, connect);
  await using broker = await startNode(joinPath(directory, "broker"), javaRegistry, "");
  const { bootstrap } = broker;
  await using worker = new JavaConnect({
    directory,
    bootstrap,
    pluginPath: CONNECT_PLUGIN_PATH,
    heapMiB: 1024,
  });
  await worker.start();
  using javaClient = new ClusterClient({ bootstrapServers: bootstrap });
  using takhinClient = new ClusterClient({ bootstrapServers: node.bootstrap });
  const runtimes: Runtime[] = [
    {
      name: "java",
      rest: worker,
      client: javaClient,
      registry: new AvroRegistry(`http://${javaRegistry}`),
    },
    {
      name: "takhin",
      rest: new RestClient(`http://${connect}`),
      client: takhinClient,
      registry: new AvroRegistry(`http://${registry}`),
    },
  ];
  const setup = { postgres, runtimes, directory };
  await using sql = await postgres.connect();
  for (const { name } of cases) await sql.query(`CREATE DATABASE ${name}`);
  const pending = [...cases];
  await Promise.all(Array.from({ length: CONCURRENT_CASES }, async () => {
    while (pending.length > 0) await compareCase(setup, pending.shift()!, report);
  }));
  if (report.isSmall) return report.notRun("the other cases, and validation");
  await compareValidation(setup, cases[0], report);
}
