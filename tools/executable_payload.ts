/**
 * Reads the payload that `deno compile` adds to its base binary: the run-time settings and the embedded
 * file system. The format is internal to Deno 2.9 (`serialize_binary_data_section` in
 * `cli/standalone/binary.rs`), so this reader rejects anything that it does not recognize.
 */
import { Buffer } from "node:buffer";

/** The part of Deno's metadata that Takhin depends on. */
export interface PayloadMetadata {
  readonly entrypoint_key: string;
  readonly v8_flags: readonly string[];
  readonly unstable_config: { readonly features: readonly string[] };
  /** `allow_read` and so on: an empty list grants the permission without restriction. */
  readonly permissions: Readonly<Record<string, unknown>>;
  readonly code_cache_key: number | null;
  /** `Byonm` means that packages are resolved from an embedded `node_modules` directory. */
  readonly node_modules: { readonly Byonm?: unknown } | null;
}

export interface EmbeddedFile {
  readonly bytes: Uint8Array;
  /** The export names of a CommonJS module, which Deno detects at compile time; otherwise null. */
  readonly commonJsExports: readonly string[] | null;
}

export interface Payload {
  readonly metadata: PayloadMetadata;
  /** By path, relative to the root of the embedded file system. */
  readonly files: ReadonlyMap<string, EmbeddedFile>;
}

type Range = readonly [offset: number, length: number];

type Entry =
  | { readonly Dir: { readonly n: string; readonly e: readonly Entry[] } }
  | { readonly File: { readonly n: string; readonly o: Range; readonly c?: Range } };

const MAGIC = "d3n0l4nd";
const METADATA_START = '{"argv":';
const U32_BYTES = 4;
const U64_BYTES = 8;
/** The tag of `CjsExportAnalysisEntry::Cjs`. */
const COMMON_JS_TAG = 1;

/** Reads little-endian fields in sequence. */
class Reader {
  constructor(private readonly bytes: Buffer, private position = 0) {}

  take(length: number): Buffer {
    if (length > this.bytes.length - this.position) throw new Error("the payload is truncated");
    return this.bytes.subarray(this.position, this.position += length);
  }

  u32(): number {
    return this.take(U32_BYTES).readUInt32LE();
  }

  u64(): number {
    return Number(this.take(U64_BYTES).readBigUInt64LE());
  }

  /** Reads bytes that are preceded by their length. */
  block(): Buffer {
    return this.take(this.u64());
  }
}

/** The magic string also occurs in the base binary and in section names, but without metadata after it. */
function findStart(executable: Buffer): number {
  for (let at = executable.indexOf(MAGIC); at >= 0; at = executable.indexOf(MAGIC, at + 1)) {
    const json = at + MAGIC.length + U64_BYTES;
    if (executable.toString("latin1", json, json + METADATA_START.length) === METADATA_START) {
      return at + MAGIC.length;
    }
  }
  throw new Error("the file has no `deno compile` payload");
}

function readCommonJsExports(analysis: Buffer): string[] | null {
  const reader = new Reader(analysis);
  if (reader.u32() !== COMMON_JS_TAG) return null;
  return Array.from({ length: reader.u64() }, () => reader.block().toString());
}

function* listFiles(
  entries: readonly Entry[],
  data: Buffer,
  prefix: string,
): Generator<[string, EmbeddedFile]> {
  const slice = ([offset, length]: Range) => new Reader(data, offset).take(length);
  for (const entry of entries) {
    if ("Dir" in entry) yield* listFiles(entry.Dir.e, data, `${prefix}${entry.Dir.n}/`);
    else if ("File" in entry) {
      const { n: name, o: content, c: analysis } = entry.File;
      const commonJsExports = analysis === undefined ? null : readCommonJsExports(slice(analysis));
      yield [prefix + name, { bytes: slice(content), commonJsExports }];
    } else throw new Error(`unsupported embedded entry in /${prefix}: ${JSON.stringify(entry)}`);
  }
}

/** Throws if the executable has no payload, or one in another format. */
export function readPayload(executable: Uint8Array): Payload {
  const bytes = Buffer.from(executable.buffer, executable.byteOffset, executable.length);
  const reader = new Reader(bytes, findStart(bytes));
  const metadata: PayloadMetadata = JSON.parse(reader.block().toString());
  reader.block(); // The npm snapshot is unused if node_modules is embedded.
  for (const table of ["specifiers", "redirects", "modules"]) {
    if (reader.u32() !== 0) throw new Error(`the payload unexpectedly has remote ${table}`);
  }
  const entries: Entry[] = JSON.parse(reader.block().toString());
  const data = reader.block();
  if (reader.take(MAGIC.length).toString() !== MAGIC) {
    throw new Error("the payload does not end with Deno's magic string");
  }
  return { metadata, files: new Map(listFiles(entries, data, "")) };
}
