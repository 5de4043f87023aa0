/** An object store in a bucket of Amazon S3 or a compatible server. */
import { createHash } from "node:crypto";
import { crc32c } from "../../crypto/crc32c.ts";
import type {
  ListOptions,
  ListPage,
  ObjectStore,
  PutOptions,
  StoredObject,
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
import { bodyText, S3Client, type S3ClientOptions, type S3Response } from "./s3_client.ts";
import { type BucketLocation, encryptionHeaders } from "./settings.ts";
import { elements, escapeXml, textOf } from "./xml.ts";

export interface S3StoreOptions extends S3ClientOptions {
  readonly pageItemsMax?: number;
  /** Added to every write, such as `x-amz-server-side-encryption`. The names are lowercase. */
  readonly putHeaders?: Readonly<Record<string, string>>;
}

/** Enough for a page of keys of the maximum length, 1,024 bytes, even if they are escaped. */
const XML_BYTES_MAX = 8 * 1024 * 1024;

const METADATA_PREFIX = "x-amz-meta-";

function checksumHeader(crc: number): string {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, crc);
  return bytes.toBase64();
}

const errorCode = (response: S3Response) => textOf(bodyText(response), "Code");

/** A missing bucket or a wrong endpoint also returns 404, and must not look like an empty store. */
const isNoSuchKey = (response: S3Response) =>
  response.status === 404 && errorCode(response) === "NoSuchKey";

function isConflict(response: S3Response): boolean {
  return response.status === 412 || response.status === 409 || isNoSuchKey(response);
}

export class S3Store implements ObjectStore {
  private readonly client: S3Client;
  private readonly prefix: string;
  private readonly pageItemsMax: number;
  private readonly putHeaders: Readonly<Record<string, string>>;

  /** Sends no request. Throws "misconfigured" if the location or the environment is invalid. */
  constructor(location: BucketLocation, options: S3StoreOptions = {}) {
    this.client = new S3Client(location, options);
    this.prefix = location.prefix;
    this.pageItemsMax = options.pageItemsMax ?? PAGE_ITEMS_MAX;
    this.putHeaders = { ...encryptionHeaders(location), ...options.putHeaders };
  }

  async put(
    key: string,
    body: Uint8Array | StreamedBody,
    { condition, storageClass, metadata = {} }: PutOptions = {},
  ): Promise<string> {
    const crc = body instanceof Uint8Array ? crc32c(body) : body.crc32c;
    const headers: Record<string, string> = {
      ...this.putHeaders,
      "x-amz-checksum-crc32c": checksumHeader(crc),
    };
    if (storageClass !== undefined) headers["x-amz-storage-class"] = storageClass;
    for (const [name, value] of Object.entries(metadata)) headers[METADATA_PREFIX + name] = value;
    if (condition?.version === null) headers["if-none-match"] = "*";
    else if (condition !== undefined) headers["if-match"] = condition.version;
    const response = await this.client.send({
      operation: "PUT",
      key: this.fullKey(key),
      headers,
      body,
      bodyBytesMax: XML_BYTES_MAX,
    });
    if (response.status === 200) return this.versionOf(response);
    if (condition === undefined || !isConflict(response)) throw this.client.responseError(response);
    if (!response.wasRetried) throw conflictError(key);
    // The retry may have conflicted with the first attempt, and "conflict" promises no effect.
    const problem = "the connection was lost, and the write may have taken effect";
    throw this.client.error(response.request, "unavailable", problem);
  }

  async get(key: string): Promise<StoredObject | null> {
    const response = await this.client.send({
      operation: "GET",
      key: this.fullKey(key),
      bodyBytesMax: GET_BYTES_MAX,
    });
    if (isNoSuchKey(response)) return null;
    if (response.status !== 200) throw this.client.responseError(response);
    // Otherwise a lost connection would end the body early, and an intact object would look corrupt.
    if (!("content-length" in response.headers || "transfer-encoding" in response.headers)) {
      const problem = "the response has no Content-Length; check the endpoint and any proxy";
      throw this.client.error(response.request, "misconfigured", problem);
    }
    if (response.body !== null) return { bytes: response.body, version: this.versionOf(response) };
    const problem = `the object is larger than ${GET_BYTES_MAX} bytes`;
    throw this.client.error(response.request, "corrupt", problem);
  }

  /** Returns an object's user-defined metadata, or null if the object does not exist or is empty. */
  async metadataOf(key: string): Promise<Map<string, string> | null> {
    // Unlike HEAD, a GET has an error body, which distinguishes a missing key from a missing bucket.
    const response = await this.client.send({
      operation: "GET",
      key: this.fullKey(key),
      headers: { range: "bytes=0-0" },
      bodyBytesMax: 1,
    });
    const { status, headers } = response;
    if (status === 416 || isNoSuchKey(response)) return null;
    if (status !== 200 && status !== 206) throw this.client.responseError(response);
    const names = Object.keys(headers).filter((name) => name.startsWith(METADATA_PREFIX));
    return new Map(names.map((name) => [name.slice(METADATA_PREFIX.length), headers[name]!]));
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
    if (status === 416 || isNoSuchKey(response)) throw missing();
    if (status === 200) {
      // The body is the entire object.
      if (position === 0 && body === target) return;
      if (Number(headers["content-length"]) < end) throw missing();
      throw this.client.error(request, "misconfigured", "the server ignores the Range header");
    }
    if (status !== 206) throw this.client.responseError(response);
    const range = headers["content-range"] ?? "";
    if (body === target && range.startsWith(`bytes ${position}-${end - 1}/`)) return;
    if (Number(range.split("/")[1] || NaN) < end) throw missing();
    const problem = `the server returned "${range}" instead of bytes ${position}-${end - 1}`;
    throw this.client.error(request, "unavailable", problem);
  }

  async list(prefix: string, { isShallow, cursor }: ListOptions = {}): Promise<ListPage> {
    checkPrefix(prefix);
    const key = this.prefix + prefix;
    const query = {
      "list-type": "2",
      "max-keys": String(this.pageItemsMax),
      prefix: key,
      ...isShallow ? { delimiter: "/" } : {},
      ...cursor === undefined ? {} : { "continuation-token": cursor },
    };
    const request = { operation: "LIST", key, query, bodyBytesMax: XML_BYTES_MAX } as const;
    const xml = this.resultOf(await this.client.send(request), "ListBucketResult");
    const invalid = (problem: string) => this.client.error(request, "unavailable", problem);
    const relative = (full: string) => {
      if (full.startsWith(key)) return full.slice(this.prefix.length);
      throw invalid("the server returned a key outside the prefix");
    };
    const next = textOf(xml, "IsTruncated") === "true"
      ? textOf(xml, "NextContinuationToken")
      : null;
    if (next === "" || next === cursor) throw invalid("the listing has no new continuation token");
    return {
      objects: elements(xml, "Contents")
        .map((item) => ({ key: relative(textOf(item, "Key")), size: Number(textOf(item, "Size")) }))
        // Web consoles create an empty object to represent a directory.
        .filter(({ key }) => key !== "" && !key.endsWith("/")),
      prefixes: elements(xml, "CommonPrefixes").map((item) => relative(textOf(item, "Prefix"))),
      next,
    };
  }

  async delete(keys: readonly string[]): Promise<void> {
    for (let from = 0; from < keys.length; from += PAGE_ITEMS_MAX) {
      await this.deleteBatch(
        keys.slice(from, from + PAGE_ITEMS_MAX).map((key) => this.fullKey(key)),
      );
    }
  }

  close(): void {
    this.client.close();
  }

  private async deleteBatch(keys: readonly string[]): Promise<void> {
    const objects = keys.map((key) => `<Object><Key>${escapeXml(key)}</Key></Object>`).join("");
    const body = new TextEncoder().encode(
      `<Delete xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Quiet>true</Quiet>${objects}</Delete>`,
    );
    const md5 = createHash("md5").update(body).digest("base64");
    const response = await this.client.send({
      operation: "DELETE",
      key: keys[0],
      query: { delete: "" },
      headers: { "content-md5": md5, "content-type": "application/xml" },
      body,
      bodyBytesMax: XML_BYTES_MAX,
    });
    const failed = elements(this.resultOf(response, "DeleteResult"), "Error")
      .find((error) => textOf(error, "Code") !== "NoSuchKey");
    if (failed === undefined) return;
    const request = { ...response.request, key: textOf(failed, "Key") };
    throw this.client.responseError({ ...response, request }, failed);
  }

  private fullKey(key: string): string {
    checkKey(key);
    return this.prefix + key;
  }

  private versionOf(response: S3Response): string {
    if (response.headers.etag) return response.headers.etag;
    const problem = "the response has no ETag; check that the endpoint is an S3 API";
    throw this.client.error(response.request, "misconfigured", problem);
  }

  /** Returns the content of the root element. S3 can also report an error with status 200. */
  private resultOf(response: S3Response, root: string): string {
    const [result] = response.status === 200 ? elements(bodyText(response), root) : [];
    if (result === undefined) throw this.client.responseError(response);
    return result;
  }
}
