/**
 * `dump-log`: prints and verifies log files, including the metadata log. Batches, index entries and
 * producers are printed in the format of Kafka's DumpLogSegments, so existing scripts can parse
 * them.
 */
import { basename, dirname } from "node:path";
import { CONNECT_TOPICS } from "../../config/internal_topics.ts";
import { messageOf } from "../../lib/error_message.ts";
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { toJson } from "../../protocol/codec/json.ts";
import { ControlType, decodeRaftControlRecord } from "../../protocol/control_records/mod.ts";
import { decodeMetadataRecord } from "../../protocol/metadata_records/mod.ts";
import {
  type BatchView,
  CorruptBatchError,
  decrementSequence,
  getInt64,
} from "../../protocol/records/batch.ts";
import { compressionName } from "../../protocol/records/compression/compression.ts";
import { readRecords, type Record } from "../../protocol/records/read.ts";
import { BatchCipher, KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { parseEncryptionKeys } from "../../storage/encryption/encryption_keys.ts";
import { MissingKeyError } from "../../storage/encryption/missing_key.ts";
import { hasEncryptedRecords, keyIdOf } from "../../storage/encryption/encrypted_batch.ts";
import { OFFSET_ENTRY_BYTES } from "../../storage/segment/offset_index.ts";
import {
  type ProducerSnapshotEntry,
  readProducerSnapshot,
} from "../../storage/producer/producer_snapshot.ts";
import { type BatchBytes, scanBatches } from "../../storage/segment/segment_scan.ts";
import { TIME_ENTRY_BYTES } from "../../storage/segment/time_index.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { type Command, ExitCode } from "../command.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { BufferedOutput, printError } from "../format/output.ts";
import { displayText } from "../format/record_text.ts";
import { HIDDEN, holdsSecrets, publicMetadataJson } from "../format/stored_secrets.ts";

/** Opens a segment for reading in chunks. */
function openBatches(path: string): BatchBytes & { close(): void } {
  const file = systemFiles.openRead(path);
  return {
    size: file.size(),
    readInto: (target, position) => file.readAt(target, position),
    close: () => file.close(),
  };
}

/** The supported file extensions. */
const SUFFIXES = [".log", ".index", ".timeindex", ".snapshot", ".checkpoint"] as const;

type Suffix = (typeof SUFFIXES)[number];

function suffixOf(path: string): Suffix | undefined {
  return SUFFIXES.find((suffix) => path.endsWith(suffix));
}

/** Connect's records have passwords, or may quote them. */
type Content = "metadata" | "connect" | "data";

/** The path is resolved, because a relative one or a link may not name the partition's directory. */
function contentOf(path: string): Content {
  const directory = basename(dirname(Deno.realPathSync(path)));
  const isOf = (topic: string): boolean => directory.startsWith(`${topic}-`);
  if (CONNECT_TOPICS.some(isOf)) return "connect";
  const isMetadata = path.includes(CLUSTER_METADATA_TOPIC) || isOf(CLUSTER_METADATA_TOPIC) ||
    path.endsWith(".checkpoint");
  return isMetadata ? "metadata" : "data";
}

class Dump {
  private readonly output = new BufferedOutput();
  private problems = 0;

  constructor(
    private readonly withRecords: boolean,
    private readonly quiet: boolean,
    private readonly cipher: BatchCipher,
  ) {}

  /** Dumps one file and returns the number of problems found. */
  file(path: string, suffix: Suffix): number {
    this.problems = 0;
    this.line(`Dumping ${path}`);
    if (suffix === ".index") this.offsetIndex(path);
    else if (suffix === ".timeindex") this.timeIndex(path);
    else if (suffix === ".snapshot") this.producers(path);
    else this.batches(path);
    this.output.flush();
    return this.problems;
  }

  private line(text: string): void {
    if (!this.quiet) this.output.writeText(`${text}\n`);
  }

  private problem(path: string, message: string): void {
    this.problems++;
    this.output.flush();
    printError(`${path}: ${message}`);
  }

  private batches(path: string): void {
    const content = contentOf(path);
    const file = openBatches(path);
    let end = 0;
    let nextOffset = 0;
    try {
      for (const { batch, position } of scanBatches(file, 0)) {
        this.line(batchLine(batch, position));
        if (!batch.isValid) {
          this.problem(path, `the batch at byte ${position} has an invalid checksum`);
        } else if (batch.baseOffset < nextOffset) {
          const found = `${batch.baseOffset} follows ${nextOffset - 1}`;
          this.problem(path, `the batch at byte ${position}: offset ${found}`);
        } else this.records(path, content, batch, position);
        nextOffset = batch.nextOffset;
        end = position + batch.size;
      }
    } catch (error) {
      if (!(error instanceof CorruptBatchError)) throw error;
      this.problem(path, `after byte ${end}: ${error.message}`);
    } finally {
      file.close();
    }
    if (end < file.size) {
      this.problem(path, `found ${file.size - end} invalid bytes at the end of the file`);
    }
  }

  private records(path: string, content: Content, batch: BatchView, position: number): void {
    try {
      for (const record of readRecords(this.cipher.decrypted(batch))) {
        if (this.withRecords) this.line(recordLine(record, batch, content));
      }
    } catch (error) {
      if (error instanceof MissingKeyError) {
        if (this.withRecords) this.line("| encrypted: use --keys to decrypt the records");
        return;
      }
      const reason = messageOf(error);
      this.problem(path, `invalid records in the batch at byte ${position}: ${reason}`);
    }
  }

  /**
   * Returns an index's entry positions and the path of its segment, or null if the segment is
   * missing. Ignores trailing zero entries, because Kafka preallocates the active index.
   */
  private openIndex(path: string, entryBytes: number) {
    const base = parseBaseOffset(path);
    const logPath = path.replace(/\.[a-z]+$/, ".log");
    if (!systemFiles.exists(logPath)) {
      this.problem(path, `its segment ${logPath} does not exist`);
      return null;
    }
    const view = readFileView(path);
    if (view.byteLength % entryBytes !== 0) {
      this.problem(
        path,
        `the size of ${view.byteLength} bytes is not a multiple of the entry size`,
      );
    }
    let count = Math.floor(view.byteLength / entryBytes);
    while (count > 0 && isZero(view, (count - 1) * entryBytes, entryBytes)) count--;
    const starts = Array.from({ length: count }, (_, i) => i * entryBytes);
    return { base, view, starts, logPath };
  }

  /** Each entry must point to a batch that ends with the entry's offset. */
  private offsetIndex(path: string): void {
    const index = this.openIndex(path, OFFSET_ENTRY_BYTES);
    if (index === null) return;
    const { base, view, starts, logPath } = index;
    const log = openBatches(logPath);
    try {
      for (const at of starts) {
        const offset = base + view.getInt32(at);
        const position = view.getInt32(at + 4);
        this.line(`offset: ${offset} position: ${position}`);
        const found = batchAt(log, position);
        if (found?.lastOffset === offset) continue;
        this.problem(
          path,
          `offset ${offset} points to byte ${position}, but no batch there ends with that offset`,
        );
      }
    } finally {
      log.close();
    }
  }

  /** Timestamps must ascend, and each must be the maximum up to the entry's batch. */
  private timeIndex(path: string): void {
    const index = this.openIndex(path, TIME_ENTRY_BYTES);
    if (index === null) return;
    const { base, view, starts, logPath } = index;
    const times = maxTimestampsByOffset(logPath);
    let last = -Infinity;
    for (const at of starts) {
      const timestamp = getInt64(view, at);
      const offset = base + view.getInt32(at + 8);
      this.line(`timestamp: ${timestamp} offset: ${offset}`);
      if (timestamp < last) this.problem(path, `timestamp ${timestamp} follows ${last}`);
      last = timestamp;
      if (times.get(offset) === timestamp) continue;
      this.problem(path, `timestamp ${timestamp} is not the largest up to offset ${offset}`);
    }
  }

  private producers(path: string): void {
    try {
      for (const entry of readProducerSnapshot(systemFiles, path)) {
        this.line(producerLine(entry));
      }
    } catch (error) {
      this.problem(path, messageOf(error));
    }
  }
}

function batchLine(batch: BatchView, position: number): string {
  const type = batch.isLogAppendTime ? "LogAppendTime" : "CreateTime";
  return `baseOffset: ${batch.baseOffset} lastOffset: ${batch.lastOffset} ` +
    `count: ${batch.recordCount} baseSequence: ${batch.baseSequence} ` +
    `lastSequence: ${batch.lastSequence} producerId: ${batch.producerId} ` +
    `producerEpoch: ${batch.producerEpoch} partitionLeaderEpoch: ${batch.leaderEpoch} ` +
    `isTransactional: ${batch.isTransactional} isControl: ${batch.isControl} ` +
    `deleteHorizonMs: ${deleteHorizon(batch)} position: ${position} ` +
    `${type}: ${batch.maxTimestamp} size: ${batch.size} magic: ${batch.magic} ` +
    `compresscodec: ${compressionName(batch.compression)} crc: ${batch.crc} ` +
    `isvalid: ${batch.isValid}${encryption(batch)}`;
}

/** Returns an empty string for unencrypted batches, so that the line matches Kafka's. */
function encryption(batch: BatchView): string {
  if (!batch.isValid || !hasEncryptedRecords(batch)) return "";
  return ` encryptedWith: ${keyIdOf(batch)}`;
}

function deleteHorizon(batch: BatchView): string {
  return batch.hasDeleteHorizon ? `OptionalLong[${batch.baseTimestamp}]` : "OptionalLong.empty";
}

function producerLine(entry: ProducerSnapshotEntry): string {
  const { currentTxnFirstOffset: first, lastOffset, lastSequence, offsetDelta, timestamp } = entry;
  const open = first < 0 ? "OptionalLong.empty" : `OptionalLong[${first}]`;
  const producer = `producerId: ${entry.producerId} producerEpoch: ${entry.epoch} ` +
    `coordinatorEpoch: ${entry.coordinatorEpoch} currentTxnFirstOffset: ${open} ` +
    `lastTimestamp: ${timestamp}`;
  if (lastOffset < 0) return producer;
  return `${producer} firstSequence: ${decrementSequence(lastSequence, offsetDelta)} ` +
    `lastSequence: ${lastSequence} lastOffset: ${lastOffset} offsetDelta: ${offsetDelta} ` +
    `timestamp: ${timestamp}`;
}

const NO_BYTES = new Uint8Array(0);

const CONTROL_NAMES = new Map<number, string>(
  Object.entries(ControlType).map(([name, type]) => [type, name]),
);

function recordLine(record: Record, batch: BatchView, content: Content): string {
  const start = `| offset: ${record.offset} timestamp: ${record.timestamp}`;
  if (batch.isControl) {
    const type = record.key === null ? -1 : record.key[3];
    const control = decodeRaftControlRecord(type, record.value ?? NO_BYTES);
    const name = `${start} control: ${CONTROL_NAMES.get(type) ?? type}`;
    if (control === undefined) return name;
    return `${name} ${JSON.stringify(toJson(control.message, control.version, control.data))}`;
  }
  if (content === "metadata" && record.value !== null) {
    const decoded = decodeMetadataRecord(record.value);
    const data = publicMetadataJson(decoded);
    return `${start} ${decoded.type} version ${decoded.version} ${JSON.stringify(data)}`;
  }
  const headers = record.headers.map(([name, value]) =>
    `${displayText(name)}: ${displayText(value)}`
  );
  const isHidden = content === "connect" ? record.value !== null : holdsSecrets(record);
  return `${start} headers: [${headers.join(", ")}] key: ${displayText(record.key)} ` +
    `value: ${isHidden ? HIDDEN : displayText(record.value)}`;
}

function parseBaseOffset(path: string): number {
  const digits = /(\d{20})\.[a-z]+$/.exec(path);
  if (digits === null) throw new ArgumentError(`${path}: the file name is not a base offset`);
  return Number(digits[1]);
}

function readFileView(path: string): DataView {
  const bytes = systemFiles.readFile(path);
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function isZero(view: DataView, at: number, length: number): boolean {
  for (let i = 0; i < length; i++) if (view.getUint8(at + i) !== 0) return false;
  return true;
}

function batchAt(log: BatchBytes, position: number): { lastOffset: number } | null {
  if (position < 0 || position >= log.size) return null;
  for (const { batch } of scanBatches(log, position)) return { lastOffset: batch.lastOffset };
  return null;
}

/** Maps the last offset of each batch that raises the maximum timestamp to that timestamp. */
function maxTimestampsByOffset(path: string): Map<number, number> {
  const times = new Map<number, number>();
  const log = openBatches(path);
  let largest = -Infinity;
  try {
    for (const { batch } of scanBatches(log, 0)) {
      if (batch.recordsMaxTimestamp <= largest) continue;
      largest = batch.recordsMaxTimestamp;
      times.set(batch.lastOffset, largest);
    }
  } finally {
    log.close();
  }
  return times;
}

/** Loads the keys of encrypted topics. Throws `ArgumentError`. */
function loadCipher(path: string | undefined): BatchCipher {
  if (path === undefined) return KEYLESS;
  try {
    const text = new TextDecoder().decode(systemFiles.readFile(path));
    return new BatchCipher(systemRandom).use(parseEncryptionKeys(text.split("\n")));
  } catch (error) {
    throw new ArgumentError(`failed to load the keys in ${path}: ${(error as Error).message}`);
  }
}

export const dumpLog: Command = {
  name: "dump-log",
  summary: "Print and verify log segment, index and snapshot files",
  usage: "dump-log FILE... [--records] [--check] [--keys FILE]",
  options: {
    records: {
      letter: "r",
      summary: "Also print each record, except for passwords and Connect's state",
    },
    check: { summary: "Verify the files and print only problems" },
    keys: {
      value: "FILE",
      summary: "Key file for encrypted topics (see takhin.encryption.keys.file)",
    },
  },
  run(args: Arguments) {
    const paths = args.positional;
    if (paths.length === 0) throw new ArgumentError("missing argument: file");
    for (const path of paths) {
      if (!systemFiles.exists(path)) throw new ArgumentError(`${path} does not exist`);
    }
    if (!paths.some(suffixOf)) {
      throw new ArgumentError(
        `${paths[0]} has an unsupported extension; expected one of ${SUFFIXES.join(", ")}`,
      );
    }
    const dump = new Dump(args.has("records"), args.has("check"), loadCipher(args.text("keys")));
    let problems = 0;
    for (const path of paths) {
      const suffix = suffixOf(path);
      // A glob over a partition directory also matches other files.
      if (suffix === undefined) {
        printError(`${path} is ignored: its extension is not one of ${SUFFIXES.join(", ")}`);
      } else problems += dump.file(path, suffix);
    }
    if (problems === 0) return ExitCode.OK;
    printError(`${pluralize(problems, "problem")} found.`);
    return ExitCode.FAILED;
  },
};
