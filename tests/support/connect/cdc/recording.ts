/** Stores Debezium's records for the CDC cases in a form that is the same in every run. */

export const RECORDING = new URL(
  "../../../../connect/connectors/postgres/source/testdata/debezium.json",
  import.meta.url,
);

/** A record as JsonConverter writes it with schemas, and with `replace.null.with.default=false`. */
export interface EncodedRecord {
  readonly topic: string;
  readonly key: string | null;
  readonly value: string | null;
  readonly headers: readonly (readonly [string, string | null])[];
}

export interface Recording {
  /** The distinct schemas as JSON text, which the records refer to by index. */
  readonly schemas: string[];
  readonly cases: Record<string, readonly EncodedRecord[]>;
}

/** Replaces the digits of times, LSNs and transaction IDs, and the ID of the run. */
export function normalize({ topic, key, value, headers }: EncodedRecord): EncodedRecord {
  const stable = (text: string | null) =>
    text?.replace(/"(ts_[mun]s|txId|lsn)":\d+/g, '"$1":0')
      .replace(/"sequence":"\[.*?\]"/g, (sequence) => sequence.replace(/\d+/g, "0"))
      .replace(/"id":"\d+:\d+"/g, '"id":"0:0"') ?? null;
  const stableHeader = (name: string, text: string | null) =>
    name.endsWith(".runId") ? text!.replace(/[\da-f-]{36}/, "UUID") : text;
  return {
    topic,
    key: stable(key),
    value: stable(value),
    headers: headers.map(([name, text]) => [name, stableHeader(name, text)]),
  };
}

function mapTexts(record: EncodedRecord, map: (text: string) => string): EncodedRecord {
  const mapText = (text: string | null) => text === null ? null : map(text);
  const headers = record.headers.map(([name, text]) => [name, mapText(text)] as const);
  return { topic: record.topic, key: mapText(record.key), value: mapText(record.value), headers };
}

export async function writeRecording(cases: ReadonlyMap<string, EncodedRecord[]>): Promise<void> {
  const schemas: string[] = [];
  const extractSchema = (text: string) =>
    text.replace(/^\{"schema":(.*?),"payload":/s, (_, schema) => {
      if (!schemas.includes(schema)) schemas.push(schema);
      return `${schemas.indexOf(schema)} `;
    });
  const lines = (items: readonly unknown[]) =>
    items.map((item) => JSON.stringify(item)).join(",\n");
  const entries = [...cases].map(([name, records]) =>
    `"${name}":[\n${lines(records.map((record) => mapTexts(normalize(record), extractSchema)))}]`
  );
  const text = `{"cases":{\n${entries.join(",\n")}},\n"schemas":[\n${lines(schemas)}]}\n`;
  await Deno.writeTextFile(RECORDING, text);
}

/** Returns the normalized records of each case. */
export async function readRecording(): Promise<ReadonlyMap<string, readonly EncodedRecord[]>> {
  const { schemas, cases }: Recording = JSON.parse(await Deno.readTextFile(RECORDING));
  const insertSchema = (text: string) =>
    text.replace(/^(\d+) /, (_, index) => `{"schema":${schemas[index]},"payload":`);
  const entries = Object.entries(cases).map(([name, records]) =>
    [name, records.map((record) => mapTexts(record, insertSchema))] as const
  );
  return new Map(entries);
}
