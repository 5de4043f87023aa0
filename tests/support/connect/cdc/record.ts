/**
 * Records Debezium's events for `CDC_CASES`. The directory has the jars of debezium-connector-postgres
 * 3.7.1.Final and connect-runtime 4.3.1, with their dependencies.
 *
 * Usage: deno run --allow-all tests/support/connect/cdc/record.ts DIRECTORY
 */
import { fileURLToPath } from "node:url";
import { caseConfig, CDC_CASES, END_SQL, RESET_SQL, TEMPLATE_SQL } from "./cases.ts";
import { connectionConfig } from "./connection_config.ts";
import { type EncodedRecord, RECORDING, writeRecording } from "./recording.ts";
import { PostgresServer } from "../postgres.ts";

await using server = await PostgresServer.start();
await using sql = await server.connect();
await sql.query(TEMPLATE_SQL);
const cases = CDC_CASES.map((testCase) => ({
  config: {
    ...connectionConfig(server),
    ...caseConfig(testCase),
    "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
    "name": "cdc",
    "poll.interval.ms": "10",
  },
  setup: RESET_SQL + testCase.setup,
  changes: [...testCase.changes, END_SQL],
}));
const flags = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m", "-Duser.timezone=UTC"];
const logging = "-Dorg.slf4j.simpleLogger.defaultLogLevel=error";
const program = fileURLToPath(new URL("RecordEvents.java", RECORDING));
const args = [...flags, logging, "-cp", `${Deno.args[0]}/*`, program];
const java = new Deno.Command("java", { args, stdin: "piped", stdout: "piped" }).spawn();
await new Blob([JSON.stringify(cases)]).stream().pipeTo(java.stdin);
const { success, stdout } = await java.output();
const lines = new TextDecoder().decode(stdout).trim().split("\n");
const records: (EncodedRecord & { case: string })[] = lines.map((line) => JSON.parse(line));
await writeRecording(Map.groupBy(records, (record) => record.case));
if (!success) throw new Error("Debezium failed on a case, so the recording is incomplete");
