/** Names objects as Confluent's sink does: `PREFIX/TOPIC/DIRECTORY/TOPIC+PARTITION+OFFSET.EXTENSION`. */
import { ConfigError, DataError } from "../../data/errors.ts";
import type { RecordOrigin, SinkRecord } from "../../data/record.ts";
import type { S3Config } from "./s3_config.ts";

const KEY_BYTES_MAX = 1024;

/** URL parsers resolve these to another location, which a record must not be able to select. */
const AMBIGUOUS_KEY = /(?:^|\/)\.{0,2}(?:\/|$)|[\\\p{Cc}\p{Cs}]/u;

/** Returns the start of all keys of the connector. */
export function keyPrefixOf(config: S3Config): string {
  const directory = config["topics.dir"].replace(/\/$/, "");
  return directory === "" ? "" : directory + config["directory.delim"];
}

export class ObjectKeys {
  private readonly prefix: string;

  /** Throws `ConfigError`. */
  constructor(private readonly config: S3Config, private readonly extension: string) {
    this.prefix = keyPrefixOf(config);
    const names = ["topics.dir", "directory.delim", "file.delim"] as const;
    const samples = [`${this.prefix}x`, ...names.slice(1).map((name) => `x${config[name]}x`)];
    const invalid = [...names, "format.bytearray.extension"][
      [...samples, `x${extension}`].findIndex((sample) => AMBIGUOUS_KEY.test(sample))
    ];
    if (invalid !== undefined) {
      const rule = 'must not start with "/" or contain "//", "\\" or a directory "." or ".."';
      throw new ConfigError(invalid, `Invalid ${invalid}: an object key ${rule}.`);
    }
    if (/^\d*$/.test(config["file.delim"])) {
      const message = "file.delim must not be empty or a number, or two objects could share a key.";
      throw new ConfigError("file.delim", message);
    }
  }

  /** A routing transform changes the directory, but not the file name, which must stay unique. */
  directoryOf({ topic }: SinkRecord, partitionDirectory: string): string {
    return this.prefix + topic + this.config["directory.delim"] + partitionDirectory;
  }

  /** A `variant` above 0 gives another name, for an offset whose usual name holds other records. */
  keyOf(directory: string, { topic, partition, offset }: RecordOrigin, variant = 0): string {
    const { config } = this;
    const digits = String(offset).padStart(config["filename.offset.zero.pad.width"], "0");
    const name = [topic, partition, digits].join(config["file.delim"]);
    const suffix = variant === 0 ? "" : `_${variant}`;
    return directory + config["directory.delim"] + name + suffix + this.extension;
  }

  /** Throws `DataError` if the record cannot be the first of an object in the directory. */
  check(directory: string, origin: RecordOrigin): void {
    const key = this.keyOf(directory, origin);
    if (AMBIGUOUS_KEY.test(key)) {
      throw new DataError(
        'the object key of the record has an empty directory, "." or "..", a backslash or a ' +
          "control character; check its partition fields",
      );
    }
    if (new TextEncoder().encode(key).length > KEY_BYTES_MAX) {
      throw new DataError(`the object key of the record is longer than ${KEY_BYTES_MAX} bytes`);
    }
  }
}
