/**
 * Checking a snapshot: every file is there with its length and checksum, every batch has its own,
 * offsets ascend and lie within the partition's bounds, and there are as many records as there were.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { MalformedFileError } from "../text_formats.ts";
import { LOG_SUFFIX } from "../segment/file_names.ts";
import { readTransactionIndex } from "../segment/transaction_index.ts";
import { checksumOf, inspectLog } from "./inspect_log.ts";
import {
  readManifest,
  type SnapshotFile,
  type SnapshotManifest,
  type SnapshotPartition,
  type SnapshotTopic,
} from "./manifest.ts";

export interface VerifiedSnapshot {
  readonly manifest: SnapshotManifest;
  /** What is wrong, each with the file or partition that has it; none in a good snapshot. */
  readonly problems: readonly string[];
  /** The largest producer id of a batch, or -1. */
  readonly producerIdMax: number;
}

/** Told of each partition that was checked: how many records were found in it. */
export type OnVerified = (
  topic: SnapshotTopic,
  partition: SnapshotPartition,
  records: number,
) => void;

/** Checks a snapshot. Throws `MalformedFileError` where the folder is none. */
export function verifySnapshot(
  files: FileSystem,
  folder: string,
  onVerified: OnVerified = () => {},
): VerifiedSnapshot {
  const manifest = readManifest(files, folder);
  const problems: string[] = [];
  let producerIdMax = -1;
  for (const topic of manifest.topics) {
    for (const partition of topic.partitions) {
      const check = new PartitionCheck(files, folder, `${topic.name}-${partition.partition}`);
      check.run(partition);
      problems.push(...check.problems);
      producerIdMax = Math.max(producerIdMax, check.producerIdMax);
      onVerified(topic, partition, check.records);
    }
  }
  return { manifest, problems, producerIdMax };
}

class PartitionCheck {
  readonly problems: string[] = [];
  records = 0;
  producerIdMax = -1;

  constructor(
    private readonly files: FileSystem,
    private readonly folder: string,
    private readonly name: string,
  ) {}

  private problem(file: string, what: string): void {
    this.problems.push(`${this.name}/${file}: ${what}`);
  }

  run({ startOffset, endOffset, records, files }: SnapshotPartition): void {
    const logs = files.filter(({ name }) => name.endsWith(LOG_SUFFIX));
    const bases = logs.map(({ name }) => Number(name.slice(0, -LOG_SUFFIX.length)));
    if (startOffset < endOffset && !(bases[0] <= startOffset)) {
      this.problems.push(`${this.name}: no file holds offset ${startOffset}, where it begins`);
    }
    for (const file of files) {
      const path = joinPath(joinPath(this.folder, this.name), file.name);
      const at = logs.indexOf(file);
      if (!this.isThere(file, path)) continue;
      if (at < 0) this.checkTransactionIndex(file, path, endOffset);
      else this.checkLog(file, path, bases[at], Math.min(bases[at + 1] ?? endOffset, endOffset));
    }
    if (this.problems.length === 0 && this.records !== records) {
      this.problems.push(`${this.name}: ${this.records} records are there, ${records} were`);
    }
  }

  private isThere({ name, length }: SnapshotFile, path: string): boolean {
    const status = this.files.status(path);
    if (status === null) this.problem(name, "it is missing");
    else if (status.size !== length) {
      this.problem(name, `it has ${status.size} bytes instead of ${length}`);
    }
    return status !== null;
  }

  private checkSum({ name, crc32c }: SnapshotFile, found: string): void {
    if (found !== crc32c) this.problem(name, `its checksum is ${found} instead of ${crc32c}`);
  }

  private checkLog(file: SnapshotFile, path: string, baseOffset: number, endOffset: number): void {
    const inspected = inspectLog(this.files, path, { baseOffset, endOffset });
    this.checkSum(file, inspected.crc32c);
    for (const problem of inspected.problems) this.problem(file.name, problem);
    this.records += inspected.records;
    this.producerIdMax = Math.max(this.producerIdMax, inspected.producerIdMax);
  }

  private checkTransactionIndex(file: SnapshotFile, path: string, endOffset: number): void {
    this.checkSum(file, checksumOf(this.files, path));
    try {
      const beyond = readTransactionIndex(this.files, path)
        .find(({ lastOffset }) => lastOffset >= endOffset);
      if (beyond === undefined) return;
      this.problem(file.name, `a transaction ends with ${beyond.lastOffset}, beyond ${endOffset}`);
    } catch (error) {
      if (!(error instanceof MalformedFileError)) throw error;
      this.problem(file.name, error.message);
    }
  }
}
