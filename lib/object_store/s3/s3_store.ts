/** An object store in a bucket of Amazon S3 or a compatible server. */
import { createHash } from "node:crypto";
import { HttpStore, type HttpStoreOptions, RESULT_BYTES_MAX } from "../http/http_store.ts";
import { crc32cText, payloadOf } from "../http/payload.ts";
import { bodyText, type StoreRequest } from "../http/transport.ts";
import { elements, escapeXml, textOf } from "../http/xml.ts";
import type { ListOptions, ListPage, PutOptions, StreamedBody } from "../object_store.ts";
import { PAGE_ITEMS_MAX } from "../store_rules.ts";
import { S3Client, type S3ClientOptions, type S3Response } from "./s3_client.ts";
import { type BucketLocation, encryptionHeaders } from "./settings.ts";

export interface S3StoreOptions extends S3ClientOptions, HttpStoreOptions {
  /** Added to every write, such as `x-amz-server-side-encryption`. The names are lowercase. */
  readonly putHeaders?: Readonly<Record<string, string>>;
}

const METADATA_PREFIX = "x-amz-meta-";

const errorCode = (response: S3Response) => textOf(bodyText(response), "Code");

const isNoSuchKey = (response: S3Response) =>
  response.status === 404 && errorCode(response) === "NoSuchKey";

function isConflict(response: S3Response): boolean {
  return response.status === 412 || response.status === 409 || isNoSuchKey(response);
}

export class S3Store extends HttpStore<S3Response> {
  protected readonly client: S3Client;
  private readonly putHeaders: Readonly<Record<string, string>>;

  /** Sends no request. Throws "misconfigured" if the location or the environment is invalid. */
  constructor(location: BucketLocation, options: S3StoreOptions = {}) {
    super(location.prefix, options);
    this.client = new S3Client(location, options);
    this.putHeaders = { ...encryptionHeaders(location), ...options.putHeaders };
  }

  async put(
    key: string,
    body: Uint8Array | StreamedBody,
    { condition, storageClass, metadata = {} }: PutOptions = {},
  ): Promise<string> {
    const headers: Record<string, string> = {
      ...this.putHeaders,
      "x-amz-checksum-crc32c": crc32cText(body),
    };
    if (storageClass !== undefined) headers["x-amz-storage-class"] = storageClass;
    for (const [name, value] of Object.entries(metadata)) headers[METADATA_PREFIX + name] = value;
    if (condition?.version === null) headers["if-none-match"] = "*";
    else if (condition !== undefined) headers["if-match"] = condition.version;
    const response = await this.client.send({
      operation: "PUT",
      key: this.fullKey(key),
      headers,
      body: payloadOf(key, body),
      bodyBytesMax: RESULT_BYTES_MAX,
    });
    if (response.status === 200) return this.versionOf(response);
    if (condition === undefined || !isConflict(response)) throw this.client.responseError(response);
    throw this.failedCondition(key, response);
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

  async delete(keys: readonly string[]): Promise<void> {
    for (let from = 0; from < keys.length; from += PAGE_ITEMS_MAX) {
      await this.deleteBatch(
        keys.slice(from, from + PAGE_ITEMS_MAX).map((key) => this.fullKey(key)),
      );
    }
  }

  protected isMissingObject(response: S3Response): boolean {
    return isNoSuchKey(response);
  }

  protected versionOf({ headers, request }: S3Response): string {
    if (headers.etag) return headers.etag;
    const problem = "the response has no ETag; check that the endpoint is an S3 API";
    throw this.transport.error(request, "misconfigured", problem);
  }

  protected async listPage(
    request: StoreRequest,
    { isShallow, cursor }: ListOptions,
  ): Promise<ListPage> {
    const query = {
      "list-type": "2",
      "max-keys": String(this.pageItemsMax),
      prefix: request.key,
      ...isShallow && { delimiter: "/" },
      ...cursor !== undefined && { "continuation-token": cursor },
    };
    const xml = this.resultOf(await this.client.send({ ...request, query }), "ListBucketResult");
    return {
      objects: elements(xml, "Contents")
        .map((item) => ({ key: textOf(item, "Key"), size: Number(textOf(item, "Size")) })),
      prefixes: elements(xml, "CommonPrefixes").map((item) => textOf(item, "Prefix")),
      next: textOf(xml, "IsTruncated") === "true" ? textOf(xml, "NextContinuationToken") : null,
    };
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
      bodyBytesMax: RESULT_BYTES_MAX,
    });
    const failed = elements(this.resultOf(response, "DeleteResult"), "Error")
      .find((error) => textOf(error, "Code") !== "NoSuchKey");
    if (failed === undefined) return;
    const request = { ...response.request, key: textOf(failed, "Key") };
    throw this.client.responseError({ ...response, request }, failed);
  }

  /** Returns the content of the root element. S3 can also report an error with status 200. */
  private resultOf(response: S3Response, root: string): string {
    const [result] = response.status === 200 ? elements(bodyText(response), root) : [];
    if (result === undefined) throw this.client.responseError(response);
    return result;
  }
}
