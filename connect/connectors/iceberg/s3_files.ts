/** Reads and writes a table's files. The catalog selects the bucket and key, but never the endpoint or credentials. */
import { storeUrlProblem } from "../../../lib/object_store/store_url.ts";
import { parseConfig, type RawConfig } from "../../config/config_def.ts";
import { ConfigError, FatalError, RetriableError } from "../../data/errors.ts";
import { Bucket, type BucketContext } from "../s3/bucket.ts";
import { bucketAccess, type BucketConfig } from "../s3/bucket_access.ts";
import type { TableFiles } from "./catalog.ts";
import { ICEBERG_KEYS, NO_VENDING } from "./config_keys.ts";

const BUCKETS_MAX = 1000;

/** The keys of the S3 sink, which `Bucket` reads and names in its errors, and their equivalents. */
const EQUIVALENT_KEYS = new Map<string, keyof typeof ICEBERG_KEYS>([
  ["s3.region", "iceberg.catalog.client.region"],
  ["store.url", "iceberg.catalog.s3.endpoint"],
  ["aws.access.key.id", "iceberg.catalog.s3.access-key-id"],
  ["aws.secret.access.key", "iceberg.catalog.s3.secret-access-key"],
  ["aws.session.token", "iceberg.catalog.s3.session-token"],
]);

function translated(error: unknown): unknown {
  if (!(error instanceof FatalError)) return error;
  let message = error.message.replace("s3:PutObject", "s3:GetObject and s3:PutObject");
  for (const [from, to] of EQUIVALENT_KEYS) message = message.replaceAll(from, to);
  if (!(error instanceof ConfigError)) return new FatalError(message);
  return new ConfigError(EQUIVALENT_KEYS.get(error.key) ?? "iceberg.tables", message);
}

export class S3Files implements TableFiles {
  private readonly config: Omit<BucketConfig, "s3.bucket.name">;
  private readonly buckets = new Map<string, Bucket>();
  private isClosed = false;

  /** Sends no request. Throws `ConfigError`. */
  constructor(raw: RawConfig, private readonly context: BucketContext) {
    const config = parseConfig(ICEBERG_KEYS, raw);
    const keys = [
      "iceberg.catalog.s3.access-key-id",
      "iceberg.catalog.s3.secret-access-key",
    ] as const;
    const hasKeys = keys.some((key) => config[key] !== null) ||
      config["iceberg.catalog.s3.session-token"] !== "";
    const missing = keys.find((key) => !config[key]);
    if (missing !== undefined && (hasKeys || context.nodeRole === undefined)) {
      throw new ConfigError(missing, `${missing} is missing or empty. ${NO_VENDING}`);
    }
    this.config = {
      ...Object.fromEntries([...EQUIVALENT_KEYS].map(([s3Key, key]) => [s3Key, config[key]])),
      "s3.ssea.name": "",
      "s3.sse.kms.key.id": "",
      "s3.acl.canned": "",
    } as S3Files["config"];
  }

  /** Checks the credentials for a directory, and writes nothing. */
  check(directory: string): Promise<void> {
    return this.use(directory.replace(/\/*$/, "/"), (bucket) => bucket.check());
  }

  read(location: string): Promise<Uint8Array | null> {
    return this.use(location, (bucket, key) => bucket.get(key));
  }

  write(location: string, bytes: Uint8Array): Promise<void> {
    return this.use(location, (bucket, key) => bucket.put(key, bytes, {}));
  }

  close(): void {
    this.isClosed = true;
    for (const bucket of this.buckets.values()) bucket.close();
  }

  private async use<T>(
    location: string,
    request: (bucket: Bucket, key: string) => Promise<T>,
  ): Promise<T> {
    if (this.isClosed) throw new RetriableError("The task stopped before a request to S3.");
    // Iceberg does not percent-decode a location, so it is not parsed as a URL.
    const [, name, key] = /^s3[an]?:\/\/([\w.-]+)\/(.*)$/.exec(location) ?? [];
    if (name === undefined || storeUrlProblem(`s3://${name}`) !== null) {
      const message =
        `The location ${location} is not in S3. Use a warehouse with s3:// locations.`;
      throw new ConfigError("iceberg.tables", message);
    }
    try {
      return await request(this.bucketFor(name, key), key);
    } catch (error) {
      throw translated(error);
    }
  }

  private bucketFor(name: string, key: string): Bucket {
    const config = { ...this.config, "s3.bucket.name": name };
    // The node's role may be allowed for only a part of a bucket that is already open.
    bucketAccess(config, key, this.context.nodeRole);
    if (!this.buckets.has(name)) {
      if (this.buckets.size === BUCKETS_MAX) {
        throw new FatalError(`The tables use over ${BUCKETS_MAX} buckets; use more connectors.`);
      }
      this.buckets.set(name, new Bucket(config, key, this.context));
    }
    return this.buckets.get(name)!;
  }
}
