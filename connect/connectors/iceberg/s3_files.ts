/** Reads and writes a table's files. The catalog selects the bucket and key, but never the endpoint or credentials. */
import { storeUrlProblem } from "../../../lib/object_store/store_url.ts";
import { parseConfig, type RawConfig } from "../../config/config_def.ts";
import { ConfigError, FatalError, RetriableError } from "../../data/errors.ts";
import { Bucket, type BucketContext } from "../../bucket/bucket.ts";
import { bucketAccess, hasCredentials } from "../../bucket/bucket_access.ts";
import type { BucketConfig } from "../../bucket/bucket_config.ts";
import type { TableFiles } from "./catalog.ts";
import { ICEBERG_KEYS, NO_VENDING } from "./config_keys.ts";

const BUCKETS_MAX = 1000;

const BUCKET_KEYS = {
  bucket: "iceberg.tables",
  prefix: "iceberg.tables",
  region: "iceberg.catalog.client.region",
  endpoint: "iceberg.catalog.s3.endpoint",
  accessKeyId: "iceberg.catalog.s3.access-key-id",
  secretAccessKey: "iceberg.catalog.s3.secret-access-key",
  sessionToken: "iceberg.catalog.s3.session-token",
} as const;

export class S3Files implements TableFiles {
  private readonly config: Omit<BucketConfig, "bucket">;
  private readonly buckets = new Map<string, Bucket>();
  private isClosed = false;

  /** Sends no request. Throws `ConfigError`. */
  constructor(raw: RawConfig, private readonly context: BucketContext) {
    const config = parseConfig(ICEBERG_KEYS, raw);
    this.config = {
      configKeys: BUCKET_KEYS,
      region: config[BUCKET_KEYS.region],
      endpoint: config[BUCKET_KEYS.endpoint],
      accessKeyId: config[BUCKET_KEYS.accessKeyId],
      secretAccessKey: config[BUCKET_KEYS.secretAccessKey],
      sessionToken: config[BUCKET_KEYS.sessionToken],
      putHeaders: {},
      permissions: "s3:GetObject and s3:PutObject",
    };
    if (!hasCredentials(this.config) && context.nodeRole === undefined) {
      const key = BUCKET_KEYS.accessKeyId;
      throw new ConfigError(key, `${key} is missing. ${NO_VENDING}`);
    }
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

  delete(location: string): Promise<boolean> {
    return this.use(location, (bucket, key) => bucket.delete(key));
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
    return await request(this.bucketFor(name, key), key);
  }

  private bucketFor(name: string, key: string): Bucket {
    const config = { ...this.config, bucket: name };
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
