/** The requests to the connector's bucket, with retries and with errors that name its config keys. */
import { Buffer } from "node:buffer";
import { systemRandom } from "../../lib/random.ts";
import { sleep } from "../../lib/async/clock.ts";
import { isStoreError, StoreError } from "../../lib/object_store/object_store.ts";
import { retryRequest } from "../../lib/object_store/retrying_store.ts";
import { S3Store } from "../../lib/object_store/s3/s3_store.ts";
import { ConfigError, FatalError, RetriableError } from "../data/errors.ts";
import type { PluginContext } from "../plugins/plugin.ts";
import { bucketAccess, hasCredentials, SETTINGS_BY_VARIABLE } from "./bucket_access.ts";
import type { BucketConfig } from "./bucket_config.ts";
import type { NodeRole } from "./node_role.ts";

/** A listing of this prefix is empty, so it is cheap in a bucket of any size. */
const PROBE_PREFIX = "takhin-connect-probe/";

const UNCHECKED = "S3 denied the check for an existing object, so a repeated upload may " +
  "duplicate records; grant s3:GetObject and s3:ListBucket";

/** How the store's error for status 501 ends. */
const NOT_IMPLEMENTED = "; it must support conditional writes";

export type ObjectMetadata = Readonly<Record<string, string>>;

/** What is known of a key. An empty object is reported as absent. */
export type Existing = ReadonlyMap<string, string> | "absent" | "denied";

function translated(error: unknown, { configKeys, permissions }: BucketConfig): unknown {
  if (!(error instanceof StoreError)) return error;
  let message = error.message.replace(/ \(for a private CA.*\)$/, "")
    .replace("s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket", permissions)
    .replace(NOT_IMPLEMENTED, "");
  for (const [variable, setting] of SETTINGS_BY_VARIABLE) {
    message = message.replaceAll(variable, configKeys[setting]);
  }
  return error.failure === "misconfigured" ? new FatalError(message) : new RetriableError(message);
}

/** A managed bucket, as in S3 Tables, may not allow the method at all. */
const isDenied = (error: unknown): boolean =>
  isStoreError(error, "misconfigured") && /AccessDenied|MethodNotAllowed/.test(error.message);

export type BucketContext = Pick<PluginContext, "clock" | "logger"> & {
  readonly nodeRole?: NodeRole;
};

/** The methods reject with `RetriableError` or `FatalError`. */
export class Bucket {
  private readonly store: S3Store;
  private readonly probePrefix: string;
  private hasWarned = false;
  private supportsConditions = true;

  /** Sends no request. Throws `ConfigError`. */
  constructor(
    private readonly config: BucketConfig,
    keyPrefix: string,
    private readonly context: BucketContext,
  ) {
    const { location, ...access } = bucketAccess(config, keyPrefix, context.nodeRole);
    this.probePrefix = keyPrefix + PROBE_PREFIX;
    const { clock } = context;
    const { putHeaders, configKeys } = config;
    try {
      this.store = new S3Store(location, { clock, putHeaders, ...access });
    } catch (error) {
      throw error instanceof StoreError
        ? new ConfigError(configKeys.accessKeyId, error.message)
        : error;
    }
  }

  /** Checks the endpoint, credentials and bucket, and writes nothing. */
  async check(): Promise<void> {
    try {
      await this.store.list(this.probePrefix, { isShallow: true });
    } catch (error) {
      // The sink itself does not need the permission to list.
      if (isDenied(error)) return;
      throw translated(error, this.config);
    }
  }

  async inspect(key: string): Promise<Existing> {
    try {
      return await this.retry(() => this.store.metadataOf(key)) ?? "absent";
    } catch (error) {
      // The permission to read is optional, and without that to list, S3 also denies a missing key.
      if (!isStoreError(error, "misconfigured")) throw translated(error, this.config);
      if (!this.hasWarned) this.context.logger.warn(UNCHECKED, { key });
      this.hasWarned = true;
      return "denied";
    }
  }

  /** Returns null if the object does not exist. */
  async get(key: string): Promise<Uint8Array | null> {
    try {
      return (await this.retry(() => this.store.get(key)))?.bytes ?? null;
    } catch (error) {
      throw translated(error, this.config);
    }
  }

  /** Downloads the object. Returns false if it is too large for that. */
  async hasContent(key: string, bytes: Uint8Array): Promise<boolean> {
    try {
      const stored = await this.retry(() => this.store.get(key));
      if (stored === null) {
        throw new RetriableError(`another request is changing the object ${key}`);
      }
      return Buffer.compare(stored.bytes, bytes) === 0;
    } catch (error) {
      if (isStoreError(error, "corrupt")) return false;
      throw translated(error, this.config);
    }
  }

  /** Writes the object only if its key is free. Not every server implements that condition. */
  async create(
    key: string,
    bytes: Uint8Array,
    metadata: ObjectMetadata,
  ): Promise<"created" | "conflict" | "unsupported"> {
    if (!this.supportsConditions) return "unsupported";
    try {
      await this.retry(() =>
        this.store.put(key, bytes, { condition: { version: null }, metadata })
      );
      return "created";
    } catch (error) {
      if (isStoreError(error, "conflict")) return "conflict";
      if (!String(error).includes(NOT_IMPLEMENTED)) throw translated(error, this.config);
      this.supportsConditions = false;
      return "unsupported";
    }
  }

  async put(key: string, bytes: Uint8Array, metadata: ObjectMetadata): Promise<void> {
    try {
      await this.retry(() => this.store.put(key, bytes, { metadata }));
    } catch (error) {
      throw translated(error, this.config);
    }
  }

  /** Returns false if deleting is not permitted. The node's role never deletes. */
  async delete(key: string): Promise<boolean> {
    if (!hasCredentials(this.config)) return false;
    try {
      await this.retry(() => this.store.delete([key]));
      return true;
    } catch (error) {
      if (isDenied(error)) return false;
      throw translated(error, this.config);
    }
  }

  private retry<T>(request: () => Promise<T>): Promise<T> {
    return retryRequest(request, (ms) => sleep(this.context.clock, ms), systemRandom);
  }

  /** Fails the requests in flight. */
  close(): void {
    this.store.close();
  }
}
