/** An object store in a container of Azure Blob Storage. An object is a block blob, written in one request. */
import { forEachConcurrently } from "../../async/concurrently.ts";
import { Crc64 } from "../../crypto/crc64.ts";
import { HttpStore, type HttpStoreOptions, RESULT_BYTES_MAX } from "../http/http_store.ts";
import { payloadOf } from "../http/payload.ts";
import { bodyText, type StoreRequest } from "../http/transport.ts";
import { elements, textOf } from "../http/xml.ts";
import type {
  CloudLocation,
  ListOptions,
  ListPage,
  PutOptions,
  StreamedBody,
} from "../object_store.ts";
import { verifiedChunks } from "../store_rules.ts";
import { AzureClient, type AzureResponse } from "./azure_client.ts";
import { errorCode } from "./errors.ts";

/** Other codes with the same statuses, 404, 409 and 412, are about leases, policies or the container. */
const CONFLICT_CODES = ["ConditionNotMet", "BlobAlreadyExists", "BlobNotFound"];

/**
 * Azure verifies MD5 or CRC-64, but not CRC-32C. CRC-64 takes less than half the CPU time of MD5.
 * It must be in a header, so a streamed body is read twice.
 */
async function crc64Text(key: string, body: Uint8Array | StreamedBody): Promise<string> {
  const crc = new Crc64();
  if (body instanceof Uint8Array) crc.update(body);
  else {
    const read = () => body.readUnthrottled?.() ?? body.read();
    for await (const chunk of verifiedChunks(key, { ...body, read })) crc.update(chunk);
  }
  return crc.digest().toBase64();
}

/** A name is percent-encoded if it has a character that XML cannot represent. */
function nameOf(item: string): string {
  const name = textOf(item, "Name");
  return item.includes('<Name Encoded="true">') ? decodeURIComponent(name) : name;
}

export class AzureStore extends HttpStore<AzureResponse> {
  protected readonly client: AzureClient;

  /** Sends no request. Throws "misconfigured" if the location or the environment is invalid. */
  constructor(location: CloudLocation, options: HttpStoreOptions = {}) {
    super(location.prefix, options);
    this.client = new AzureClient(location, options);
  }

  async put(
    key: string,
    body: Uint8Array | StreamedBody,
    { condition, storageClass }: PutOptions = {},
  ): Promise<string> {
    const fullKey = this.fullKey(key);
    const headers: Record<string, string> = {
      "x-ms-blob-type": "BlockBlob",
      "x-ms-content-crc64": await this.transport.untilClosed(() => crc64Text(key, body)),
    };
    if (storageClass !== undefined) headers["x-ms-access-tier"] = storageClass;
    if (condition?.version === null) headers["if-none-match"] = "*";
    else if (condition !== undefined) headers["if-match"] = condition.version;
    const response = await this.client.send({
      operation: "PUT",
      key: fullKey,
      headers,
      body: payloadOf(key, body),
      bodyBytesMax: RESULT_BYTES_MAX,
    });
    if (response.status === 201) return this.versionOf(response);
    const isConflict = condition !== undefined && CONFLICT_CODES.includes(errorCode(response));
    throw isConflict ? this.failedCondition(key, response) : this.client.responseError(response);
  }

  async delete(keys: readonly string[]): Promise<void> {
    await forEachConcurrently(keys.map((key) => this.fullKey(key)), async (key) => {
      const response = await this.client.send({
        operation: "DELETE",
        key,
        bodyBytesMax: RESULT_BYTES_MAX,
      });
      if (response.status === 202 || this.isMissingObject(response)) return;
      throw this.client.responseError(response);
    });
  }

  protected isMissingObject(response: AzureResponse): boolean {
    return response.status === 404 && errorCode(response) === "BlobNotFound";
  }

  protected versionOf({ headers, request }: AzureResponse): string {
    if (headers.etag) return headers.etag;
    const problem = "the response has no ETag; check that the endpoint is Azure Blob Storage";
    throw this.transport.error(request, "misconfigured", problem);
  }

  protected async listPage(
    request: StoreRequest,
    { isShallow, cursor }: ListOptions,
  ): Promise<ListPage> {
    const query = {
      restype: "container",
      comp: "list",
      maxresults: String(this.pageItemsMax),
      // The documentation and the SDKs disagree on how an empty parameter is signed.
      ...request.key !== "" && { prefix: request.key },
      ...isShallow && { delimiter: "/" },
      ...cursor !== undefined && { marker: cursor },
    };
    const response = await this.client.send({ ...request, query });
    const [xml] = response.status === 200 ? elements(bodyText(response), "EnumerationResults") : [];
    if (xml === undefined) throw this.client.responseError(response);
    return {
      objects: elements(xml, "Blob")
        // An account with a hierarchical namespace also lists its directories.
        .filter((item) => textOf(item, "ResourceType") !== "directory")
        .map((item) => ({ key: nameOf(item), size: Number(textOf(item, "Content-Length")) })),
      prefixes: elements(xml, "BlobPrefix").map(nameOf),
      next: textOf(xml, "NextMarker") || null,
    };
  }
}
