/** Reads and writes a table's files. The catalog selects an endpoint or region only for the credentials that it vends. */
import { storeUrlProblem } from "../../../lib/object_store/store_url.ts";
import { parseConfig, type RawConfig } from "../../config/config_def.ts";
import { ConfigError, FatalError, RetriableError } from "../../data/errors.ts";
import { Bucket, type BucketContext } from "../../bucket/bucket.ts";
import { bucketAccess, hasCredentials } from "../../bucket/bucket_access.ts";
import type { BucketConfig } from "../../bucket/bucket_config.ts";
import type { TableFiles } from "./catalog.ts";
import { fail } from "./config.ts";
import { ICEBERG_KEYS, USE_VENDING } from "./config_keys.ts";
import type { Grant, VendedCredentials } from "./vended_credentials.ts";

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

const VENDED_KEYS = {
  ...BUCKET_KEYS,
  accessKeyId: "s3.access-key-id",
  secretAccessKey: "s3.secret-access-key",
  sessionToken: "s3.session-token",
};

const USE_KEYS = `Set ${BUCKET_KEYS.accessKeyId} and ${BUCKET_KEYS.secretAccessKey}, or allow ` +
  "the node's AWS role in takhin.connect.s3.role.locations.";

export class S3Files implements TableFiles {
  private readonly config: Omit<BucketConfig, "bucket">;
  private readonly buckets = new Map<string, Bucket>();
  /** Vended credentials change with each load of a table, so each request has a new client. */
  private readonly inFlight = new Set<Bucket>();
  private readonly hasOwnAccess: boolean;
  private readonly hasTlsCatalog: boolean;
  private isClosed = false;

  /** Sends no request. Throws `ConfigError`. */
  constructor(
    raw: RawConfig,
    private readonly context: BucketContext,
    private readonly vended: VendedCredentials | null = null,
  ) {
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
    this.hasOwnAccess = hasCredentials(this.config) || context.nodeRole !== undefined;
    this.hasTlsCatalog = /^https:/i.test(config["iceberg.catalog.uri"]);
    if (!this.hasOwnAccess && vended === null) {
      const key = BUCKET_KEYS.accessKeyId;
      throw new ConfigError(key, `${key} is missing. ${USE_KEYS} Or: ${USE_VENDING}`);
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
    for (const bucket of [...this.buckets.values(), ...this.inFlight]) bucket.close();
  }

  private async use<T>(
    location: string,
    request: (bucket: Bucket, key: string) => Promise<T>,
  ): Promise<T> {
    // Iceberg does not percent-decode a location, so it is not parsed as a URL.
    const [, name, key] = /^s3[an]?:\/\/([\w.-]+)\/(.*)$/.exec(location) ?? [];
    if (name === undefined || storeUrlProblem(`s3://${name}`) !== null) {
      const message =
        `The location ${location} is not in S3. Use a warehouse with s3:// locations.`;
      throw new ConfigError("iceberg.tables", message);
    }
    // Servers report an expired token with various codes, so any rejection renews the credentials once.
    for (let isRetry = false;; isRetry = true) {
      const grant = await this.vended?.find(location, isRetry);
      if (this.isClosed) throw new RetriableError("The task stopped before a request to S3.");
      if (!grant) return await request(this.bucketFor(name, key), key);
      const bucket = this.vendedBucket(name, key, grant);
      this.inFlight.add(bucket);
      try {
        const result = await request(bucket, key);
        if (result !== false || isRetry) return result;
      } catch (error) {
        if (!(error instanceof FatalError)) throw error;
        const subject = `The credentials that the catalog vended for table ${grant.table}`;
        const message = `${subject} do not work: ${error.message}`;
        if (isRetry) throw new RetriableError(message, { cause: error });
      } finally {
        this.inFlight.delete(bucket);
        bucket.close();
      }
    }
  }

  private vendedBucket(bucket: string, key: string, { access }: Grant): Bucket {
    if (!this.config.endpoint && this.hasTlsCatalog && /^http:/i.test(access.endpoint)) {
      fail(BUCKET_KEYS.endpoint, "Must be set, because the catalog's S3 endpoint has no TLS");
    }
    const endpoint = this.config.endpoint || access.endpoint;
    const region = access.region || this.config.region;
    const config = { ...this.config, ...access, bucket, endpoint, region, configKeys: VENDED_KEYS };
    return new Bucket(config, key, { clock: this.context.clock, logger: this.context.logger });
  }

  private bucketFor(name: string, key: string): Bucket {
    if (!this.hasOwnAccess) {
      fail(BUCKET_KEYS.accessKeyId, `The catalog vended none for s3://${name}/${key}. ${USE_KEYS}`);
    }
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
