/** Produces and consumes with kcat, the command-line client built on librdkafka. */
import { mustRun } from "../../support/processes/run.ts";
import { type CompatRecord, lineOf, linesOf, recordOf } from "../records/lines.ts";
import type { Codec } from "./mod.ts";
import { type ClientSecurity, librdkafkaSettings } from "./security.ts";

/** The record and key delimiters. No record contains them. */
const RECORD_END = "<end of record>";
const KEY_END = "<end of key>";

const HEADERS = [["source", "kcat"], ["größe", "überfällig"], ["flag", ""]] as const;

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const utf8 = (text: string) => encoder.encode(text);

export const kcatSecurityOptions = (security: ClientSecurity | undefined): string[] =>
  security === undefined ? [] : Object.entries(librdkafkaSettings(security)).flatMap((
    [key, value],
  ) => ["-X", `${key}=${value}`]);

/** Reduces a record to what kcat can produce. */
export function adaptForKcat(record: CompatRecord): CompatRecord {
  const orNull = (bytes: Uint8Array | null) => bytes?.length === 0 ? null : bytes;
  return {
    ...record,
    key: orNull(record.key),
    value: orNull(record.value),
    headers: HEADERS.map(([name, value]) => [utf8(name), utf8(value)]),
  };
}

/** Each kcat run produces to one partition, so each partition gets a separate input file. */
export async function kcatWrite(
  bootstrap: string,
  input: string,
  topics: ReadonlyMap<string, Codec>,
  security?: ClientSecurity,
): Promise<void> {
  const records = linesOf(await Deno.readTextFile(input)).map(recordOf);
  const options = kcatSecurityOptions(security);
  const headers = HEADERS.flatMap(([name, value]) => ["-H", `${name}=${value}`]);
  for (const [partition, partitionRecords] of Map.groupBy(records, (record) => record.partition)) {
    const file = `${input}-${partition}`;
    await writeForKcat(file, partitionRecords);
    for (const [topic, codec] of topics) {
      const target = ["-b", bootstrap, "-t", topic, "-p", String(partition), "-z", codec];
      const format = ["-Z", "-D", RECORD_END, "-K", KEY_END, ...headers];
      const settings = ["-X", "enable.idempotence=true", "-X", "linger.ms=20"];
      const command = ["kcat", "-P", ...options, ...target, ...format, ...settings, "-l", file];
      await mustRun(command, { env: security?.environment });
    }
    await Deno.remove(file);
  }
}

async function writeForKcat(path: string, records: readonly CompatRecord[]): Promise<void> {
  const file = await Deno.open(path, { create: true, write: true, truncate: true });
  const writer = file.writable.getWriter();
  const [keyEnd, recordEnd, empty] = [KEY_END, RECORD_END, ""].map(utf8);
  for (const { key, value } of records) {
    for (const bytes of [key ?? empty, keyEnd, value ?? empty, recordEnd]) {
      await writer.write(bytes);
    }
  }
  await writer.close();
}

/** The key and value are length-delimited; the headers end at the newline. */
const FORMAT = "%p %o %T %K %S %h\n%k%s\n";

/** Consumes the topics sequentially. */
export async function* kcatRead(
  bootstrap: string,
  topics: readonly string[],
  _directory: string,
  security?: ClientSecurity,
): AsyncGenerator<[topic: string, lines: string[]]> {
  for (const topic of topics) {
    const from = ["-b", bootstrap, "-t", topic, "-o", "beginning"];
    const command = [
      "kcat",
      "-C",
      "-q",
      "-e",
      ...kcatSecurityOptions(security),
      ...from,
      "-f",
      FORMAT,
    ];
    yield [topic, parse(await mustRun(command, { env: security?.environment }))];
  }
}

function parse(bytes: Uint8Array): string[] {
  const lines: string[] = [];
  let at = 0;
  const take = (length: number) => {
    if (length < 0) return null;
    at += length;
    return bytes.subarray(at - length, at);
  };
  while (at < bytes.length) {
    const newline = bytes.indexOf(10, at);
    const text = decoder.decode(bytes.subarray(at, newline));
    at = newline + 1;
    const [, ...numbers] = /^(\d+) (\d+) (-?\d+) (-?\d+) (-?\d+) /.exec(text)!;
    const [partition, offset, timestamp, keyLength, valueLength] = numbers.map(Number);
    const headers = text.slice(numbers.join(" ").length + 1);
    const key = take(keyLength);
    const value = take(valueLength);
    at++; // Skip the newline.
    lines.push(
      lineOf({ partition, offset, timestamp, key, value, headers: parseHeaders(headers) }),
    );
  }
  return lines;
}

/** Parses `name=value,name=value`. Generated values never contain a comma or equal "NULL". */
function parseHeaders(text: string): CompatRecord["headers"] {
  if (text === "") return [];
  return text.split(",").map((header) => {
    const at = header.indexOf("=");
    const value = header.slice(at + 1);
    return [utf8(header.slice(0, at)), value === "NULL" ? null : utf8(value)] as const;
  });
}
