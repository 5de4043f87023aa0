/**
 * An object store in a bucket of Google Cloud Storage. An object's version is its generation. The
 * S3-compatible XML API would not do, because it ignores `If-Match` on writes.
 */
import { forEachConcurrently } from "../../async/concurrently.ts";
import { systemRandom } from "../../random.ts";
import { HttpStore, type HttpStoreOptions, RESULT_BYTES_MAX } from "../http/http_store.ts";
import { asObject, listAt, parseObject, textAt } from "../http/json.ts";
import { crc32cText, enclosed, type Payload, payloadOf } from "../http/payload.ts";
import { bodyText, type StoreRequest } from "../http/transport.ts";
import type {
  CloudLocation,
  ListOptions,
  ListPage,
  PutOptions,
  StreamedBody,
} from "../object_store.ts";
import { errorOf } from "./errors.ts";
import { GcsClient, type GcsResponse } from "./gcs_client.ts";

/** As a condition, this generation means that the object must not exist. */
const NO_GENERATION = "0";

/** The complete metadata of an object is about ten times as large. */
const LISTED_FIELDS = "kind,nextPageToken,prefixes,items(name,size)";

/** After a successful response, the bucket is assumed to exist for this long. */
export const BUCKET_TRUST_MS = 60_000;

/** Returns a `multipart/related` body with an object's metadata and content. */
function multipart(metadata: object, content: Payload): Pick<StoreRequest, "headers" | "body"> {
  // Producers choose most of the content, so they must not be able to predict the boundary.
  const boundary = systemRandom.bytes(16).toHex();
  const part = (type: string) => `--${boundary}\r\nContent-Type: ${type}\r\n\r\n`;
  const before = `${part("application/json; charset=UTF-8")}${JSON.stringify(metadata)}\r\n` +
    part("application/octet-stream");
  const encoder = new TextEncoder();
  return {
    headers: { "content-type": `multipart/related; boundary=${boundary}` },
    body: enclosed(encoder.encode(before), content, encoder.encode(`\r\n--${boundary}--\r\n`)),
  };
}

/** An organization policy also rejects requests with 412. */
function isConflict(response: GcsResponse): boolean {
  return response.status === 412 && errorOf(response).reason !== "orgPolicyConstraintFailed";
}

export class GcsStore extends HttpStore<GcsResponse> {
  protected readonly client: GcsClient;
  /** When a response last proved that the bucket exists, on the monotonic clock. */
  private bucketSeenMs = -Infinity;

  /** Sends no request. Throws "misconfigured" if the location or the environment is invalid. */
  constructor(location: CloudLocation, options: HttpStoreOptions = {}) {
    super(location.prefix, options);
    this.client = new GcsClient(location, options);
  }

  async put(
    key: string,
    body: Uint8Array | StreamedBody,
    { condition, storageClass }: PutOptions = {},
  ): Promise<string> {
    const name = this.fullKey(key);
    // By default, caches may serve an outdated manifest from a publicly readable bucket.
    const metadata = { name, crc32c: crc32cText(body), storageClass, cacheControl: "no-store" };
    const response = await this.client.send({
      operation: "PUT",
      key: name,
      query: {
        uploadType: "multipart",
        ...condition && { ifGenerationMatch: condition.version ?? NO_GENERATION },
      },
      ...multipart(metadata, payloadOf(key, body)),
      bodyBytesMax: RESULT_BYTES_MAX,
    });
    if (condition !== undefined && isConflict(response)) throw this.failedCondition(key, response);
    if (response.status !== 200) throw this.client.responseError(response);
    return this.checkedGeneration(response, textAt(parseObject(bodyText(response)), "generation"));
  }

  async delete(keys: readonly string[]): Promise<void> {
    let doubtful: GcsResponse | undefined;
    await forEachConcurrently(keys.map((key) => this.fullKey(key)), async (key) => {
      const response = await this.client.send({
        operation: "DELETE",
        key,
        bodyBytesMax: RESULT_BYTES_MAX,
      });
      const { status } = response;
      if (status === 200 || status === 204) return;
      if (status !== 404) throw this.client.responseError(response);
      if (!this.isSurelyMissing(response)) doubtful = response;
    });
    if (doubtful !== undefined) await this.confirmMissing(doubtful.request);
  }

  protected async isMissingObject(response: GcsResponse): Promise<boolean> {
    if (response.status !== 404) return false;
    if (!this.isSurelyMissing(response)) await this.confirmMissing(response.request);
    return true;
  }

  protected versionOf(response: GcsResponse): string {
    return this.checkedGeneration(response, response.headers["x-goog-generation"] ?? "");
  }

  protected async listPage(
    request: StoreRequest,
    { isShallow, cursor }: ListOptions,
    itemsMax = this.pageItemsMax,
  ): Promise<ListPage> {
    const query = {
      prefix: request.key,
      maxResults: String(itemsMax),
      fields: LISTED_FIELDS,
      ...isShallow && { delimiter: "/" },
      ...cursor !== undefined && { pageToken: cursor },
    };
    const response = await this.client.send({ ...request, query });
    const page = parseObject(bodyText(response));
    // An empty listing has no other field, and any other body must not look like one.
    if (response.status !== 200 || page.kind !== "storage#objects") {
      throw this.client.responseError(response);
    }
    this.bucketSeenMs = this.transport.clock.monotonic();
    return {
      objects: listAt(page, "items").map(asObject)
        .map((item) => ({ key: textAt(item, "name"), size: Number(item.size ?? 0) })),
      prefixes: listAt(page, "prefixes").map(String),
      next: textAt(page, "nextPageToken") || null,
    };
  }

  /** The service has also sent this message for a missing bucket, and emulators omit it. */
  private isSurelyMissing(response: GcsResponse): boolean {
    return errorOf(response).message.startsWith("No such object") &&
      this.transport.clock.monotonic() - this.bucketSeenMs < BUCKET_TRUST_MS;
  }

  /**
   * Throws if a 404 has another cause than a missing object. Unlike a request for the bucket's
   * metadata, a listing needs no further permission.
   */
  private async confirmMissing(request: StoreRequest): Promise<void> {
    const { key } = request;
    const listing = { operation: "LIST", key, bodyBytesMax: RESULT_BYTES_MAX } as const;
    const { objects } = await this.listPage(listing, {}, 1);
    if (objects[0]?.key !== key) return;
    // The 404 was correct if the object has been created since.
    const response = await this.client.send(request);
    if (response.status < 300) return;
    if (response.status !== 404) throw this.client.responseError(response);
    const problem = "the object is listed, but was not found; if this persists, check that no " +
      "proxy decodes %2F in paths";
    throw this.transport.error(request, "unavailable", problem);
  }

  private checkedGeneration({ request }: GcsResponse, generation: string): string {
    if (/^[1-9]\d*$/.test(generation)) {
      this.bucketSeenMs = this.transport.clock.monotonic();
      return generation;
    }
    const problem = "the response has no generation; check the endpoint and any proxy";
    throw this.transport.error(request, "misconfigured", problem);
  }
}
