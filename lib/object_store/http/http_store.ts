/** The parts of an object store that HTTP defines: whole and ranged reads, conflicts and paging. */
import type {
  ListOptions,
  ListPage,
  ObjectStore,
  PutOptions,
  StoredObject,
  StoreError,
  StreamedBody,
} from "../object_store.ts";
import {
  checkKey,
  checkPrefix,
  conflictError,
  GET_BYTES_MAX,
  missingRangeError,
  PAGE_ITEMS_MAX,
} from "../store_rules.ts";
import type { StoreRequest, StoreResponse, Transport, TransportOptions } from "./transport.ts";

export interface HttpStoreOptions extends TransportOptions {
  readonly pageItemsMax?: number;
}

/** Authenticates the requests of one service, and explains its errors. */
export interface StoreClient<Response extends StoreResponse> {
  readonly transport: Transport;
  /** Resolves with a response of any status. */
  send(request: StoreRequest): Promise<Response>;
  responseError(response: Response): StoreError;
}

/** Enough for a page of keys of the maximum length, 1,024 characters, even if they are escaped. */
export const RESULT_BYTES_MAX = 8 * 1024 * 1024;

export abstract class HttpStore<Response extends StoreResponse> implements ObjectStore {
  protected abstract readonly client: StoreClient<Response>;
  protected readonly pageItemsMax: number;

  /** @param prefix Empty, or ends with `/`. */
  constructor(private readonly prefix: string, options: HttpStoreOptions) {
    this.pageItemsMax = options.pageItemsMax ?? PAGE_ITEMS_MAX;
  }

  abstract put(key: string, body: Uint8Array | StreamedBody, options?: PutOptions): Promise<string>;

  abstract delete(keys: readonly string[]): Promise<void>;

  /** A missing bucket or a wrong endpoint also returns 404, and must not look like an empty store. */
  protected abstract isMissingObject(response: Response): boolean | Promise<boolean>;

  /** Returns the version of the object that was read. Throws `StoreError` if the response has none. */
  protected abstract versionOf(response: Response): string;

  /** Requests one page for `request.key`. Its keys include the store's prefix. */
  protected abstract listPage(request: StoreRequest, options: ListOptions): Promise<ListPage>;

  async get(key: string): Promise<StoredObject | null> {
    const response = await this.client.send({
      operation: "GET",
      key: this.fullKey(key),
      bodyBytesMax: GET_BYTES_MAX,
    });
    const { status, headers, body, request } = response;
    if (await this.isMissingObject(response)) return null;
    if (status !== 200) throw this.client.responseError(response);
    // Otherwise a lost connection would end the body early, and an intact object would look corrupt.
    if (!("content-length" in headers || "transfer-encoding" in headers)) {
      const problem = "the response has no Content-Length; check the endpoint and any proxy";
      throw this.transport.error(request, "misconfigured", problem);
    }
    if (body !== null) return { bytes: body, version: this.versionOf(response) };
    const problem = `the object is larger than ${GET_BYTES_MAX} bytes`;
    throw this.transport.error(request, "corrupt", problem);
  }

  async readRange(key: string, position: number, target: Uint8Array): Promise<void> {
    // HTTP has no empty range, so this reads one byte to check that the object exists.
    if (target.length === 0) {
      return this.readRange(key, Math.max(0, position - 1), new Uint8Array(1));
    }
    const end = position + target.length;
    const response = await this.client.send({
      operation: "GET",
      key: this.fullKey(key),
      headers: { range: `bytes=${position}-${end - 1}` },
      target,
      bodyBytesMax: target.length,
    });
    const { status, headers, body, request } = response;
    const missing = () => missingRangeError(key, position, target.length);
    if (status === 416 || await this.isMissingObject(response)) throw missing();
    if (status === 200) {
      // The body is the entire object.
      if (position === 0 && body === target) return;
      if (Number(headers["content-length"]) < end) throw missing();
      throw this.transport.error(request, "misconfigured", "the server ignores the Range header");
    }
    if (status !== 206) throw this.client.responseError(response);
    const range = headers["content-range"] ?? "";
    if (body === target && range.startsWith(`bytes ${position}-${end - 1}/`)) return;
    if (Number(range.split("/")[1] || NaN) < end) throw missing();
    const problem = `the server returned "${range}" instead of bytes ${position}-${end - 1}`;
    throw this.transport.error(request, "unavailable", problem);
  }

  async list(prefix: string, options: ListOptions = {}): Promise<ListPage> {
    checkPrefix(prefix);
    const request = {
      operation: "LIST",
      key: this.prefix + prefix,
      bodyBytesMax: RESULT_BYTES_MAX,
    } as const;
    const { objects, prefixes, next } = await this.listPage(request, options);
    const invalid = (problem: string) => this.transport.error(request, "unavailable", problem);
    const relative = (key: string) => {
      if (key.startsWith(request.key)) return key.slice(this.prefix.length);
      throw invalid("the server returned a key outside the prefix");
    };
    if (next === "" || next === options.cursor) {
      throw invalid("the listing has no new continuation token");
    }
    return {
      objects: objects.map(({ key, size }) => ({ key: relative(key), size }))
        // Web consoles create an empty object to represent a directory.
        .filter(({ key }) => key !== "" && !key.endsWith("/")),
      prefixes: prefixes.map(relative),
      next,
    };
  }

  close(): void {
    this.transport.close();
  }

  protected get transport(): Transport {
    return this.client.transport;
  }

  protected fullKey(key: string): string {
    checkKey(key);
    return this.prefix + key;
  }

  /** Returns the error for a write whose condition did not hold. */
  protected failedCondition(key: string, { request, wasRetried }: Response): StoreError {
    if (!wasRetried) return conflictError(key);
    // The retry may have conflicted with the first attempt, and "conflict" promises no effect.
    const problem = "the connection was lost, and the write may have taken effect";
    return this.transport.error(request, "unavailable", problem);
  }
}
