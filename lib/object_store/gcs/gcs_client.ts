/** Sends authenticated requests to one bucket of Google Cloud Storage, through its JSON API. */
import { backoffMs } from "../../async/backoff.ts";
import { systemRandom } from "../../random.ts";
import { type AccessToken, requireTls } from "../http/access_token.ts";
import type { StoreClient } from "../http/http_store.ts";
import { isRepeatable } from "../http/payload.ts";
import type { CredentialSource } from "../http/renewed_credentials.ts";
import {
  type SignedHead,
  type StoreRequest,
  type StoreResponse,
  Transport,
  type TransportOptions,
} from "../http/transport.ts";
import { queryString, uriEncode } from "../http/url_encoding.ts";
import { type CloudLocation, StoreError } from "../object_store.ts";
import { baseUrlOf } from "../store_url.ts";
import { NO_CREDENTIALS, tokenSource } from "./credentials.ts";
import { diagnose, errorOf, isThrottled } from "./errors.ts";

const DEFAULT_ENDPOINT = "https://storage.googleapis.com";

/**
 * The service allows about one change per second to an object name, and rejects more with 429. With
 * its jitter, the first backoff is just over that second.
 */
export const THROTTLE_BACKOFF_MS = 1250;
export const THROTTLE_RETRIES_MAX = 3;

interface GcsHead extends SignedHead {
  readonly token?: AccessToken;
}

export type GcsResponse = StoreResponse<GcsHead>;

function requestLine(bucket: string, { operation, key, query = {} }: StoreRequest) {
  const objects = `/storage/v1/b/${bucket}/o`;
  switch (operation) {
    case "GET":
      return { method: "GET", target: `${objects}/${uriEncode(key)}?alt=media` };
    case "PUT":
      return { method: "POST", target: `/upload${objects}?${queryString(query)}` };
    case "LIST":
      return { method: "GET", target: `${objects}?${queryString(query)}` };
    case "DELETE":
      return { method: "DELETE", target: `${objects}/${uriEncode(key)}` };
  }
}

export class GcsClient implements StoreClient<GcsResponse> {
  readonly transport: Transport;
  private readonly bucket: string;
  /** Null for anonymous requests, which emulators accept. */
  private readonly tokens: CredentialSource<AccessToken> | null;

  constructor(location: CloudLocation, options: TransportOptions) {
    const { bucket, endpoint, usesMetadataService = false } = location;
    const url = baseUrlOf(endpoint ?? DEFAULT_ENDPOINT);
    this.bucket = bucket;
    this.transport = new Transport({ name: `gs://${bucket}`, url }, options);
    this.tokens = tokenSource(usesMetadataService, this.transport.env, this.transport.clock);
    if (this.tokens !== null) requireTls(url, "the endpoint");
    else if (endpoint === null) throw new StoreError("misconfigured", NO_CREDENTIALS);
  }

  /** A manifest often changes twice within a second, so a throttled change is not yet a failure. */
  async send(request: StoreRequest): Promise<GcsResponse> {
    const { transport } = this;
    const isChange = request.operation === "PUT" || request.operation === "DELETE";
    const retriesMax = isChange && isRepeatable(request.body) ? THROTTLE_RETRIES_MAX : 0;
    for (let retries = 0, wasRetried = false;; retries++) {
      const response = await transport.send(request, (url) => this.sign(url, request));
      // A throttled request has no effect, but one that was sent on a stale connection may have.
      wasRetried ||= response.wasRetried;
      if (!isThrottled(response) || retries === retriesMax) return { ...response, wasRetried };
      await transport.backOff(backoffMs(retries, THROTTLE_BACKOFF_MS, Infinity, systemRandom));
    }
  }

  responseError(response: GcsResponse): StoreError {
    const { status, head: { token } } = response;
    if (status === 401 && token !== undefined) this.tokens?.invalidate(token);
    const { reason, message } = errorOf(response);
    return this.transport.rejection(response, diagnose(response, this.bucket), [reason, message]);
  }

  private async sign(baseUrl: string, request: StoreRequest): Promise<GcsHead> {
    const { method, target } = requestLine(this.bucket, request);
    const token = await this.tokens?.get();
    const headers = { ...request.headers, ...token && { authorization: `Bearer ${token.value}` } };
    return { method, url: new URL(baseUrl + target), headers, token, secrets: [token?.value] };
  }
}
