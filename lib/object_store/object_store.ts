/**
 * The interface of an object store: S3, Google Cloud Storage, Azure Blob Storage, a directory, or
 * memory in tests. Keys are relative to the store's prefix and use `/` as the separator.
 *
 * The caller retries a failed request. After any error but "conflict", a write may have taken
 * effect, or may still take effect later.
 */

/** A body that is too large to hold in memory. */
export interface StreamedBody {
  readonly size: number;
  /** The CRC-32C of all bytes. A store must not create the object if they do not match it. */
  readonly crc32c: number;
  /** Yields the bytes in order. Each chunk is valid only until the next one is requested. */
  read(): AsyncIterable<Uint8Array>;
  /** Replaces a throttled `read` if the bytes are only needed for another checksum. */
  readUnthrottled?(): AsyncIterable<Uint8Array>;
}

/** The version that an object must have for a write to succeed. Null means that it must not exist. */
export interface WriteCondition {
  readonly version: string | null;
}

export interface PutOptions {
  readonly condition?: WriteCondition;
  /** Such as `STANDARD_IA` on S3, `NEARLINE` on Google Cloud or `Cool` on Azure. */
  readonly storageClass?: string;
  /** S3's user-defined metadata, with lowercase names and ASCII values. Other stores ignore it. */
  readonly metadata?: Readonly<Record<string, string>>;
}

export interface StoredObject {
  readonly bytes: Uint8Array;
  /** An opaque tag that changes whenever the content does. */
  readonly version: string;
}

export interface ListedObject {
  readonly key: string;
  readonly size: number;
}

export interface ListOptions {
  /** Whether keys with another `/` after the prefix are reported only as `prefixes`. */
  readonly isShallow?: boolean;
  /** The `next` of the previous page. */
  readonly cursor?: string;
}

/**
 * One page of a listing, with at most 1,000 items. It may be empty even if more pages follow. Keys
 * are complete, and in no particular order.
 */
export interface ListPage {
  readonly objects: readonly ListedObject[];
  /** Each ends with `/`. */
  readonly prefixes: readonly string[];
  /** Null on the last page. */
  readonly next: string | null;
}

export interface ObjectStore {
  /** Writes an object atomically and durably, and returns its version. */
  put(key: string, body: Uint8Array | StreamedBody, options?: PutOptions): Promise<string>;
  /** Reads a small object. Returns null if it does not exist. */
  get(key: string): Promise<StoredObject | null>;
  /** Fills `target` from `position`. Throws "missing" if the object does not exist or is too short. */
  readRange(key: string, position: number, target: Uint8Array): Promise<void>;
  /** `prefix` is empty or ends with `/`. */
  list(prefix: string, options?: ListOptions): Promise<ListPage>;
  /** Deletes any number of objects. Missing ones are ignored. */
  delete(keys: readonly string[]): Promise<void>;
  /** Fails the requests in flight and releases the connections. */
  close(): void;
}

/**
 * - `conflict`: the condition of a write did not hold.
 * - `missing`: the object of a ranged read does not exist.
 * - `corrupt`: an object's content is invalid.
 * - `misconfigured`: retrying does not help until the credentials, permissions or bucket are fixed.
 * - `unavailable`: any other failure, including timeouts and throttling.
 */
export type StoreFailure = "conflict" | "missing" | "corrupt" | "misconfigured" | "unavailable";

/** The message names the problem and, if possible, the fix. It never contains credentials. */
export class StoreError extends Error {
  override name = "StoreError";

  constructor(readonly failure: StoreFailure, message: string) {
    super(message);
  }
}

export function isStoreError(error: unknown, failure: StoreFailure): error is StoreError {
  return error instanceof StoreError && error.failure === failure;
}

/** Called after each request. `status` is the HTTP status code or its equivalent, or 0 without a response. */
export type RequestObserver = (method: "GET" | "PUT" | "LIST" | "DELETE", status: number) => void;

/** Other stores than S3 ignore these. */
export interface BucketOptions {
  /** `path` or `virtual`. The default depends on the endpoint. */
  readonly addressingStyle?: string;
  /** The value of `x-amz-server-side-encryption`. */
  readonly sseAlgorithm?: string;
  readonly kmsKeyId?: string;
}

/** Where a store is. It is a plain value, so that it can be sent to a worker. */
export interface StoreLocation extends BucketOptions {
  /** Such as `s3://bucket/prefix`; see `parseStoreUrl`. */
  readonly url: string;
  /** Null to use the environment, or else the cloud's own service. */
  readonly endpoint: string | null;
  /** Only for S3. Null to use the environment, or else `us-east-1`. */
  readonly region: string | null;
  /** Only for Google Cloud and Azure: whether their metadata service provides the credentials. */
  readonly usesMetadataService?: boolean;
}

/** A bucket of Google Cloud Storage, or a container of Azure Blob Storage. */
export interface CloudLocation extends Pick<StoreLocation, "endpoint" | "usesMetadataService"> {
  readonly bucket: string;
  /** Empty, or ends with `/`. */
  readonly prefix: string;
}

/** Yields the pages of a listing. */
export async function* listPages(
  store: Pick<ObjectStore, "list">,
  prefix: string,
  isShallow = false,
): AsyncGenerator<ListPage> {
  let cursor: string | undefined;
  do {
    const page = await store.list(prefix, { isShallow, cursor });
    yield page;
    cursor = page.next ?? undefined;
  } while (cursor !== undefined);
}
