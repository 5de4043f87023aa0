/** Sends requests to a schema registry, and retries them while it is unavailable. */
import { Buffer } from "node:buffer";
import {
  isRetriableStatus,
  REGISTRY_MEDIA_TYPE,
  REGISTRY_RESPONSE_BYTES_MAX,
  type RegistryResponse,
  type RegistryTransport,
} from "../../../client/schema_registry/registry_client.ts";
import { backoffMs } from "../../../lib/async/backoff.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import { systemRandom } from "../../../lib/random.ts";
import { requireKnownOptions, requireNotBlank } from "../../runtime/options.ts";
import type { SchemaRegistryOptions } from "../../codecs.d.ts";
import { toMilliseconds } from "../../runtime/duration.ts";

const REQUEST_TIMEOUT_MS = 10_000;
const BACKOFF_MS_MIN = 100;
const BACKOFF_MS_MAX = 5_000;

/** The errors omit the text, because it may contain a password. */
function parseUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url === null || !/^https?:$/.test(url.protocol)) {
    throw new TypeError("The schema registry's url must start with http:// or https://");
  }
  if (url.username !== "" || url.password !== "") {
    throw new TypeError(
      "The schema registry's url must not contain credentials: use the option auth",
    );
  }
  return url.origin + url.pathname.replace(/\/+$/, "");
}

function authorizationOf(
  auth: SchemaRegistryOptions["auth"],
): () => Promise<Record<string, string>> {
  if (auth === undefined) return () => Promise.resolve({});
  if (typeof auth === "object" && auth !== null && "token" in auth) {
    requireKnownOptions("auth", auth, ["token"]);
    if (typeof auth.token !== "function") {
      throw new TypeError("auth.token must be a function that returns a bearer token");
    }
    return async () => {
      const token = await auth.token();
      // The error of `fetch` would quote an invalid header.
      if (typeof token === "string" && /^[!-~]+$/.test(token)) {
        return { authorization: `Bearer ${token}` };
      }
      throw new TypeError("auth.token did not return a valid bearer token");
    };
  }
  requireKnownOptions("auth", auth, ["username", "password"]);
  if (typeof auth.username !== "string" || typeof auth.password !== "string") {
    throw new TypeError("auth.username and auth.password must be strings");
  }
  requireNotBlank("auth.password", auth.password);
  const credentials = Buffer.from(`${auth.username}:${auth.password}`).toString("base64");
  return () => Promise.resolve({ authorization: `Basic ${credentials}` });
}

async function readBody(response: Response): Promise<string> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of response.body ?? []) {
    length += chunk.length;
    if (length > REGISTRY_RESPONSE_BYTES_MAX) {
      throw new Error(`the response exceeds ${REGISTRY_RESPONSE_BYTES_MAX} bytes`);
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

interface Outgoing {
  readonly method?: "POST";
  readonly headers: Record<string, string>;
  readonly body?: string;
  readonly redirect: "manual";
  readonly signal: AbortSignal;
}

/** Deno's `fetch` accepts some invalid certificates (ADR 15). */
async function defaultFetch(url: string, request: Outgoing): Promise<Response> {
  if (typeof Deno === "undefined" || !url.startsWith("https:")) return await fetch(url, request);
  // This module loads only on Deno.
  const { httpRequest } = await import("../../../lib/net/http_client.ts");
  return await httpRequest(url, {
    ...request,
    followsRedirects: false,
    bodyBytesMax: REGISTRY_RESPONSE_BYTES_MAX,
  });
}

/** `fetch` reports the reason in the error's cause. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const cause = error.cause as { message?: string; code?: string } | undefined;
  return cause?.message || cause?.code || error.message;
}

/** Throws `TypeError` if an option is invalid. */
export function createTransport(options: SchemaRegistryOptions, clock: Clock): RegistryTransport {
  const url = parseUrl(options.url);
  const authorize = authorizationOf(options.auth);
  const retryMs = toMilliseconds("retryTimeout", options.retryTimeout ?? "1m");

  async function exchange(
    path: string,
    body: string | null,
    signal: AbortSignal,
  ): Promise<RegistryResponse> {
    const headers = {
      accept: REGISTRY_MEDIA_TYPE,
      "content-type": REGISTRY_MEDIA_TYPE,
      ...await authorize(),
    };
    const content = body === null ? {} : { method: "POST" as const, body };
    const init: Outgoing = { headers, ...content, redirect: "manual", signal };
    const response = await (options.fetch ?? defaultFetch)(url + path, init);
    const { status } = response;
    const result = { status, body: await readBody(response) };
    if (!isRetriableStatus(status)) return result;
    throw new Error(`it responded with status ${status}`);
  }

  /** The timeout does not rely on the signal, which `auth.token` lacks and a custom `fetch` may ignore. */
  function attempt(path: string, body: string | null): Promise<RegistryResponse> {
    const timeout = new AbortController();
    return new Promise((resolve, reject) => {
      const timer = clock.schedule(REQUEST_TIMEOUT_MS, () => {
        timeout.abort(new Error(`no response within ${REQUEST_TIMEOUT_MS} ms`));
        reject(timeout.signal.reason);
      });
      exchange(path, body, timeout.signal).finally(() => timer.cancel()).then(resolve, reject);
    });
  }

  return async (path, body) => {
    const deadline = clock.monotonic() + retryMs;
    for (let retries = 0;; retries++) {
      try {
        return await attempt(path, body);
      } catch (cause) {
        const leftMs = deadline - clock.monotonic();
        if (leftMs <= 0) {
          throw new Error(
            `The schema registry at ${url} was unavailable for ${retryMs} ms: ` +
              `${reasonOf(cause)}. Check its url, or increase retryTimeout.`,
            { cause },
          );
        }
        const delayMs = backoffMs(retries, BACKOFF_MS_MIN, BACKOFF_MS_MAX, systemRandom);
        await new Promise<void>((resolve) => clock.schedule(Math.min(delayMs, leftMs), resolve));
      }
    }
  };
}
