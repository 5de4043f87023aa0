/** Requests the OAuth 2.0 access tokens of Google Cloud and Azure. */
import type { Clock } from "../../async/clock.ts";
import { messageOf } from "../../error_message.ts";
import { HttpCertificateError, type HttpRequest, httpRequest } from "../../net/http_client.ts";
import { decodeTextLeniently } from "../../text/text_encoding.ts";
import { StoreError } from "../object_store.ts";
import { isRetriableStatus } from "./diagnosis.ts";
import { type JsonObject, objectAt, parseObject, textAt } from "./json.ts";
import { isLoopback } from "./route.ts";
import { quotable } from "./transport.ts";

export interface AccessToken {
  readonly value: string;
  readonly expiration: Date;
}

export interface TokenRequest extends Pick<HttpRequest, "method" | "headers" | "body"> {
  readonly url: string;
  /** A metadata service has no TLS. */
  readonly isMetadataService?: boolean;
  /** The statuses that are temporary for this service, besides the usual ones. */
  readonly retriableStatuses?: readonly number[];
  /** The strings that an error must not quote from the response. */
  readonly secrets: readonly string[];
  /** What to check if the request fails. */
  readonly remedy: string;
}

const TIMEOUT_MS = 30_000;

/** Throws "misconfigured" if a token that is sent to the URL could be read on the network. */
export function requireTls(url: string, subject: string): void {
  const parsed = URL.parse(url);
  if (parsed?.protocol === "https:" || (parsed?.protocol === "http:" && isLoopback(parsed))) return;
  throw new StoreError("misconfigured", `${subject} must be an https:// URL, to protect tokens`);
}

/** Returns the parts of a request that posts a form. */
export function formPost(
  fields: Readonly<Record<string, string>>,
): Pick<HttpRequest, "method" | "headers" | "body"> {
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  return { method: "POST", headers, body: new URLSearchParams(fields).toString() };
}

/** Platforms rotate these files, so they are read for every token. Throws "misconfigured". */
export async function readCredentialFile(path: string, subject: string): Promise<string> {
  try {
    return decodeTextLeniently(await Deno.readFile(path)).trim();
  } catch (error) {
    // A common mistake is to set the content instead of the path, so the path is not quoted.
    const reason = error instanceof Deno.errors.NotFound
      ? "it does not exist"
      : messageOf(error).split(":")[0];
    throw new StoreError("misconfigured", `failed to read the file in ${subject}: ${reason}`);
  }
}

function formEncoded(value: string): string {
  return new URLSearchParams({ "": value }).toString().slice("=".length);
}

function tokenError(request: TokenRequest, isRetriable: boolean, detail: string): StoreError {
  // A proxy's error page may quote the form as it was sent.
  const secrets = request.secrets.flatMap((secret) => [formEncoded(secret), secret]);
  return new StoreError(
    isRetriable ? "unavailable" : "misconfigured",
    `failed to get an access token (${quotable(detail, secrets)}); ${request.remedy}`,
  );
}

/** Resolves with the body of a successful response. Throws `StoreError`. */
export async function callTokenService(request: TokenRequest): Promise<JsonObject> {
  const { url, method, headers, body, isMetadataService = false } = request;
  if (!isMetadataService) requireTls(url, "the address of the token service");
  // Only loopback and metadata services are used without TLS, and a proxy can reach neither.
  const options = { timeoutMs: TIMEOUT_MS, followsRedirects: false, isDirect: true };
  const response = await httpRequest(url, { method, headers, body, ...options }).catch(
    (error) => {
      throw tokenError(request, !(error instanceof HttpCertificateError), messageOf(error));
    },
  );
  const text = await response.text();
  const result = parseObject(text);
  if (response.ok) return result;
  const details = [
    `HTTP ${response.status} from ${new URL(url).host}`,
    textAt(result, "error") || textAt(objectAt(result, "error"), "message") || text.trim(),
    textAt(result, "error_description"),
  ];
  const { status } = response;
  const isRetriable = isRetriableStatus(status) ||
    (request.retriableStatuses ?? []).includes(status);
  throw tokenError(request, isRetriable, details.filter(Boolean).join(", "));
}

/** Throws "misconfigured" unless the token has an expiry, and can be sent in a header. */
export function checkedToken(request: TokenRequest, value: string, expiryMs: number): AccessToken {
  if (/^[!-~]+$/.test(value) && Number.isFinite(expiryMs)) {
    return { value, expiration: new Date(expiryMs) };
  }
  throw tokenError(request, false, `${new URL(request.url).host} returned no valid token`);
}

/** Requests a token whose response follows RFC 6749, section 5.1. Throws `StoreError`. */
export async function requestToken(request: TokenRequest, clock: Clock): Promise<AccessToken> {
  const startMs = clock.now();
  const result = await callTokenService(request);
  // Azure's metadata service sends the number as a string.
  const lifetimeMs = Number(result.expires_in ?? NaN) * 1000;
  return checkedToken(request, textAt(result, "access_token"), startMs + lifetimeMs);
}
