/** Sends authenticated requests to one container of Azure Blob Storage. */
import type { AccessToken } from "../http/access_token.ts";
import type { StoreClient } from "../http/http_store.ts";
import {
  environmentOf,
  type SignedHead,
  type StoreRequest,
  type StoreResponse,
  Transport,
  type TransportOptions,
} from "../http/transport.ts";
import { objectPath, queryString, uriEncode } from "../http/url_encoding.ts";
import { type CloudLocation, StoreError } from "../object_store.ts";
import {
  AZURE_ACCOUNT_VARIABLE,
  azureEndpointOf,
  azureEndpointProblem,
  baseUrlOf,
} from "../store_url.ts";
import { type AzureCredentials, azureCredentials } from "./credentials.ts";
import { diagnose, errorCode, errorField } from "./errors.ts";
import { sharedKeyAuthorization } from "./shared_key.ts";

/** The first version with the Cold access tier. */
const API_VERSION = "2021-12-02";

const HTTP_METHODS = { GET: "GET", PUT: "PUT", LIST: "GET", DELETE: "DELETE" } as const;

interface AzureHead extends SignedHead {
  readonly token?: AccessToken;
}

export type AzureResponse = StoreResponse<AzureHead>;

export class AzureClient implements StoreClient<AzureResponse> {
  readonly transport: Transport;
  private readonly container: string;
  private readonly credentials: AzureCredentials;

  constructor(location: CloudLocation, options: TransportOptions) {
    const { bucket: container, usesMetadataService = false } = location;
    const env = environmentOf(options);
    const endpoint = location.endpoint ?? azureEndpointOf(env(AZURE_ACCOUNT_VARIABLE));
    if (endpoint === null) {
      throw new StoreError(
        "misconfigured",
        "the storage account is unknown; set the endpoint to " +
          `https://ACCOUNT.blob.core.windows.net, or ${AZURE_ACCOUNT_VARIABLE} to its name`,
      );
    }
    const accountUrl = baseUrlOf(endpoint);
    const problem = azureEndpointProblem(accountUrl);
    if (problem !== null) throw new StoreError("misconfigured", `invalid endpoint: ${problem}`);
    const destination = { name: `az://${container}`, url: `${accountUrl}/${container}` };
    this.container = container;
    this.transport = new Transport(destination, options);
    this.credentials = azureCredentials(accountUrl, usesMetadataService, env, this.transport.clock);
  }

  send(request: StoreRequest): Promise<AzureResponse> {
    return this.transport.send(request, (url) => this.sign(url, request));
  }

  responseError(response: AzureResponse): StoreError {
    const { container, credentials, transport } = this;
    const { status, head: { token } } = response;
    const code = errorCode(response);
    const isTokenRejected = status === 401 || code === "AuthenticationFailed";
    if (isTokenRejected && credentials.kind === "token") credentials.tokens.invalidate(token!);
    const diagnosis = diagnose(response, { container, credentials, nowMs: transport.clock.now() });
    // The message continues on further lines with the request's ID and time.
    const message = errorField(response, "Message").replace(/\s+/g, " ");
    return transport.rejection(response, diagnosis, [code, message]);
  }

  private async sign(containerUrl: string, request: StoreRequest): Promise<AzureHead> {
    const { operation, key, query = {}, body } = request;
    const { credentials } = this;
    const method = HTTP_METHODS[operation];
    const url = new URL(operation === "LIST" ? containerUrl : containerUrl + objectPath(key));
    url.search = queryString({ ...credentials.kind === "sas" && credentials.parameters, ...query });
    const headers: Record<string, string> = {
      ...request.headers,
      ...body !== undefined && { "content-length": String(body.length) },
      "x-ms-date": new Date(this.transport.clock.now()).toUTCString(),
      "x-ms-version": API_VERSION,
    };
    const head = { method, url, headers };
    switch (credentials.kind) {
      case "key":
        headers.authorization = sharedKeyAuthorization(credentials.account, credentials.key, head);
        return { ...head, secrets: [headers.authorization.split(":")[1]] };
      case "sas": {
        const { sig } = credentials.parameters;
        return { ...head, secrets: [sig, uriEncode(sig)] };
      }
      case "token": {
        const token = await credentials.tokens.get();
        headers.authorization = `Bearer ${token.value}`;
        return { ...head, token, secrets: [token.value] };
      }
    }
  }
}
