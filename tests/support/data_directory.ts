/**
 * Archived data directories, and the records that Kafka's consumer read from them. For each
 * partition and isolation level, `records.jsonl.gz` has one line with the offsets, followed by the
 * records.
 */
import type { ClusterClient } from "../../client/cluster.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { readTestArchive, readTestText } from "../../lib/testing/testdata.ts";
import {
  listOffsetAt,
  READ_COMMITTED,
  READ_UNCOMMITTED,
  readCommitted,
} from "./committed_records.ts";
import { NodeProcess } from "./processes/node_process.ts";
import { assertSameRecords, readPartition, type ReadRecord } from "./records.ts";
import type { TemporaryDirectory } from "./temporary_directory.ts";

export type Isolation = "read_uncommitted" | "read_committed";

/** A partition as Kafka's consumer saw it. */
export interface Expected {
  readonly topic: string;
  readonly partition: number;
  readonly beginning: number;
  readonly end: number;
  readonly records: ReadRecord[];
}

/** Unpacks an archive from the test data. */
export async function unpackArchive(archive: string, directory: TemporaryDirectory): Promise<void> {
  for (const [path, bytes] of await readTestArchive(archive)) {
    const target = directory.join(path);
    await Deno.mkdir(target.slice(0, target.lastIndexOf("/")), { recursive: true });
    await Deno.writeFile(target, bytes);
  }
}

/** Returns the expected contents of each partition at an isolation level. */
export async function readExpected(testdata: string, level: Isolation): Promise<Expected[]> {
  const partitions = new Map<string, Expected>();
  for (const line of (await readTestText(`${testdata}/records.jsonl.gz`)).trim().split("\n")) {
    const { topic, partition, isolation, beginning, end, ...record } = JSON.parse(line);
    if (isolation !== level) continue;
    const key = `${topic}-${partition}`;
    if (end !== undefined) partitions.set(key, { topic, partition, beginning, end, records: [] });
    else partitions.get(key)!.records.push({ partition, ...record });
  }
  return [...partitions.values()];
}

/** Starts a node on the directory with compaction and retention disabled. */
export function startOn(dataDirectory: string): Promise<NodeProcess> {
  const settings = { "log.cleaner.enable": "false", "log.retention.ms": "-1" };
  return NodeProcess.start({ dataDirectory, settings });
}

/** Compares every partition with its expected contents. Returns the number of records. */
export async function compareAll(
  client: ClusterClient,
  partitions: readonly Expected[],
  isolation: Isolation = "read_uncommitted",
): Promise<number> {
  const level = isolation === "read_committed" ? READ_COMMITTED : READ_UNCOMMITTED;
  let count = 0;
  for (const { topic, partition, beginning, end, records } of partitions) {
    const name = `${topic}-${partition}, ${isolation}`;
    const at = (time: number) => listOffsetAt(client, topic, partition, time, level);
    assertEquals(
      [await at(-2), await at(-1)],
      [beginning, end],
      `start and end offsets of ${name}`,
    );
    const read = level === READ_UNCOMMITTED
      ? await readPartition(client, topic, partition, beginning)
      : (await readCommitted(client, topic, partition, beginning)).records;
    assertSameRecords(read, records, name);
    count += records.length;
  }
  return count;
}
