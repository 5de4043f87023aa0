/**
 * `debezium`: Kafka Connect with Debezium and Takhin capture the same database with the same config,
 * and must return the same REST responses and write the same records. Only their slots differ.
 */
import { ClusterClient } from "../../../client/cluster.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { type CdcCase, END_SQL, TEMPLATE_SQL } from "../../support/connect/cdc/cases.ts";
import { connectionConfig } from "../../support/connect/cdc/connection_config.ts";
import { POSTGRES_SKIP_REASON, PostgresServer } from "../../support/connect/postgres.ts";
import { DEBEZIUM_CASES } from "../connect/debezium_cases.ts";
import { describeTopic } from "../connect/debezium_records.ts";
import { JavaConnect } from "../connect/java_connect.ts";
import type { RestCase } from "../connect/rest_cases.ts";
import { RestClient } from "../connect/rest_client.ts";
import { describeResponse, sendCase } from "../connect/rest_runner.ts";
import { eventually } from "../eventually.ts";
import { installDebeziumPlugin } from "../install/mod.ts";
import { createSite, freePort, HOST, startTakhin } from "../nodes.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";

const CONNECTOR = "io.debezium.connector.postgresql.PostgresConnector";
const CONCURRENT_CASES = 4;
const WITHOUT_HTTP = Object.fromEntries(
  ["http", "registry", "proxy", "connect"].map((service) => [`takhin.${service}.address`, ""]),
);

interface Runtime {
  readonly name: "java" | "takhin";
  readonly rest: RestClient;
  readonly client: ClusterClient;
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
    ...config,
  };
}

async function send({ rest, name }: Runtime, restCase: RestCase): Promise<string> {
  return describeResponse(await sendCase(rest, "DIR", restCase), "DIR", restCase)
    .replace(`_${name}"`, '"');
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
  for (const change of [...testCase.changes, END_SQL]) await sql.query(change);
}

async function compareRecords(setup: Setup, { name }: CdcCase): Promise<string> {
  const [expected, actual] = await Promise.all(setup.runtimes.map(async (runtime) => {
    const path = `/connectors/${name}/topics`;
    const listTopics = async (): Promise<string[]> =>
      JSON.parse((await runtime.rest.waitFor(path, /the_end/)).text)[name].topics;
    const read = (topic: string) => describeTopic(runtime.client, topic);
    const end = (await listTopics()).find((topic) => topic.endsWith("the_end"))!;
    await eventually("the last tombstone is written", async () => {
      return (await read(end)).includes("(null)") || undefined;
    });
    const lines = (await Promise.all((await listTopics()).sort().map(read))).flat();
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
  for (const request of [`GET ${path}`, `GET ${path}/status`, `GET ${path}/topics`]) {
    await requireSameFrom(setup, request, (runtime) => send(runtime, { request }));
  }
  // The other fields of an offset are specific to each implementation.
  await requireSameFrom(setup, "offsets", async ({ rest }) => {
    const { offsets } = JSON.parse((await rest.waitFor(`${path}/offsets`, /"lsn":\d/)).text);
    return JSON.stringify(offsets.map(({ partition }: { partition: unknown }) => partition));
  });
}

async function compareCase(setup: Setup, testCase: CdcCase, report: Report): Promise<void> {
  const { name } = testCase;
  if (!await report.check(`${name}: creation`, () => capture(setup, testCase))) return;
  await report.check(`${name}: records`, () => compareRecords(setup, testCase));
  await report.check(`${name}: REST responses`, () => compareResponses(setup, testCase));
}

async function compareValidation(setup: Setup, report: Report): Promise<void> {
  const request = `PUT /connector-plugins/${CONNECTOR}/config/validate`;
  const changes = [{}, { "database.password": "other" }, { "decimal.handling.mode": "other" }];
  for (const change of changes) {
    await report.check(
      `validation of ${JSON.stringify(change)}`,
      () =>
        requireSameFrom(setup, "invalid keys", (runtime) => {
          const body = { ...configOf(setup, DEBEZIUM_CASES[0], runtime), ...change };
          return send(runtime, { request, body, view: "invalid keys" });
        }),
    );
  }
}

export async function debezium(report: Report): Promise<void> {
  if (report.isSmall) return report.notRun("the comparison with Debezium");
  if (POSTGRES_SKIP_REASON !== null) return report.skip("Debezium", POSTGRES_SKIP_REASON);
  const pluginPath = [await installDebeziumPlugin(report.note.bind(report))];
  const directory = await emptyDirectory(dataDirectory("debezium"));
  const connect = `${HOST}:${freePort()}`;
  const services = { "takhin.connect.address": connect };
  const start = async (name: string, extra = {}) =>
    startTakhin(await createSite(joinPath(directory, name), { ...WITHOUT_HTTP, ...extra }));
  await using postgres = await PostgresServer.start({ settings: { max_connections: "200" } });
  await using node = await start("takhin", services);
  await using broker = await start("broker");
  const { bootstrap } = broker;
  await using worker = new JavaConnect({ directory, bootstrap, pluginPath, heapMiB: 1024 });
  await worker.start();
  using javaClient = new ClusterClient({ bootstrapServers: bootstrap });
  using takhinClient = new ClusterClient({ bootstrapServers: node.bootstrap });
  const runtimes: Runtime[] = [
    { name: "java", rest: worker, client: javaClient },
    { name: "takhin", rest: new RestClient(`http://${connect}`), client: takhinClient },
  ];
  const setup = { postgres, runtimes, directory };
  await using sql = await postgres.connect();
  for (const { name } of DEBEZIUM_CASES) await sql.query(`CREATE DATABASE ${name}`);
  const pending = [...DEBEZIUM_CASES];
  await Promise.all(Array.from({ length: CONCURRENT_CASES }, async () => {
    while (pending.length > 0) await compareCase(setup, pending.shift()!, report);
  }));
  await compareValidation(setup, report);
}
