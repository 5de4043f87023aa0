import { assertEquals } from "../../../../lib/testing/assert.ts";
import {
  caseConfig,
  CDC_CASES,
  END_SQL,
  RESET_SQL,
  runsOn,
  TEMPLATE_SQL,
} from "../../../../tests/support/connect/cdc/cases.ts";
import { connectionConfig } from "../../../../tests/support/connect/cdc/connection_config.ts";
import {
  type EncodedRecord,
  normalize,
  readRecording,
} from "../../../../tests/support/connect/cdc/recording.ts";
import { PLUGIN_CONTEXT, SourceRun } from "../../../../tests/support/connect/cdc/source_run.ts";
import {
  POSTGRES_MAJOR_VERSION,
  PostgresServer,
  postgresTest,
} from "../../../../tests/support/connect/postgres.ts";
import { jsonConverter } from "../../../converters/json/json_converter.ts";
import type { ConnectRecord } from "../../../data/record.ts";
import type { Schema } from "../../../data/schema.ts";
import type { Value } from "../../../data/value.ts";

const converter = jsonConverter.create(
  { "replace.null.with.default": "false" },
  "value",
  PLUGIN_CONTEXT,
);

function encode(
  { topic, keySchema, key, valueSchema, value, headers }: ConnectRecord,
): EncodedRecord {
  const text = (schema: Schema | null, value: Value) => {
    const bytes = converter.encode(topic, schema, value) as Uint8Array | null;
    return bytes && new TextDecoder().decode(bytes);
  };
  return normalize({
    topic,
    key: text(keySchema, key),
    value: text(valueSchema, value),
    headers: headers.map(({ key, schema, value }) => [key, text(schema, value)]),
  });
}

/** Splits the JSON, so that a failure shows the field that differs. */
const inPieces = ({ key, value, ...rest }: EncodedRecord) => ({
  ...rest,
  key,
  value: value?.split(/(?<=,)/),
});

postgresTest("PostgreSQL source: records equal Debezium's, byte for byte", async (t) => {
  await using server = await PostgresServer.start();
  await using sql = await server.connect();
  await sql.query(TEMPLATE_SQL);
  const recording = await readRecording();
  const isEnd = ({ topic }: ConnectRecord) => topic.endsWith("the_end");
  for (const testCase of CDC_CASES.filter((each) => runsOn(each, POSTGRES_MAJOR_VERSION))) {
    await t.step(testCase.name, async () => {
      await sql.query(RESET_SQL + testCase.setup);
      await using run = new SourceRun({ ...connectionConfig(server), ...caseConfig(testCase) });
      await run.untilStreaming();
      for (const change of [...testCase.changes, END_SQL]) await sql.query(change);
      await run.until(({ records }) => records.some(isEnd));
      const { records } = run.committed;
      const actual = records.slice(0, records.findIndex(isEnd)).map(encode);
      const expected = recording.get(testCase.name)!;
      assertEquals(actual.map(({ topic }) => topic), expected.map(({ topic }) => topic));
      actual.forEach((record, i) => assertEquals(inPieces(record), inPieces(expected[i])));
    });
  }
});
