/** Requests to the API of the node that the page comes from. */
import type { ApiError } from "../../api/common.ts";
import { setReachable } from "./reachable.ts";

/** The API, wherever the page is: a proxy may have it below a path. */
export const API_URL = new URL("api/v1/", document.baseURI);

/** How long a node may take to answer, in milliseconds. */
const ANSWER_MS_MAX = 30_000;

/** The node did not answer. */
export const UNREACHABLE = "UNREACHABLE";
export const NOT_SIGNED_IN = 401;

export class RequestError extends Error {
  constructor(
    message: string,
    /** Kafka's name of the error, or `UNREACHABLE`. */
    readonly code: string,
    readonly status: number,
    /** The part of the request that it is about. */
    readonly field: string | null = null,
  ) {
    super(message);
  }
}

export type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
export type Parameter = string | number | boolean | readonly (string | number)[] | undefined;

export interface RequestOptions {
  readonly method?: Method;
  readonly query?: Readonly<Record<string, Parameter>>;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

/** Where the schema registry is, seen from the API. */
export const REGISTRY = "../../registry/";

/** A path below the API's, of parts that may have any characters. */
export function path(...parts: readonly (string | number)[]): string {
  return parts.map((part) => encodeURIComponent(part)).join("/");
}

export function withQuery(path: string, query: RequestOptions["query"] = {}): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value === undefined || value === "") continue;
    for (const each of Array.isArray(value) ? value : [value]) {
      parameters.append(name, String(each));
    }
  }
  return parameters.size === 0 ? path : `${path}?${parameters}`;
}

/** The schema registry, and what stands before the API, tell their errors as Confluent's registry does. */
interface RegistryError {
  readonly error_code: number;
  readonly message: string;
}

export async function errorOf(response: Response): Promise<RequestError> {
  const text = await response.text();
  try {
    const body = JSON.parse(text) as ApiError | RegistryError;
    if ("error_code" in body) {
      return new RequestError(body.message, String(body.error_code), response.status);
    }
    const { error: { name, message, field } } = body;
    return new RequestError(message, name, response.status, field ?? null);
  } catch {
    // What stands before the API, such as a proxy or the node's start, answers in plain text.
    const isText = response.headers.get("content-type")?.startsWith("text/plain");
    const message = isText && text.trim() !== "" ? text.trim() : `HTTP ${response.status}`;
    return new RequestError(message, `HTTP_${response.status}`, response.status);
  }
}

/** Whether the node is starting, or a proxy cannot reach it. Other Kafka errors are about other brokers. */
function isAway({ status, code }: RequestError): boolean {
  const isKafkaError = /^[A-Z_]+$/.test(code);
  return status >= 502 && status <= 504 && (!isKafkaError || code === "BROKER_NOT_AVAILABLE");
}

/** Asks the API. Throws `RequestError`; an aborted request throws as `fetch` does. */
export async function request<T>(path: string, options: RequestOptions = {}): Promise<T> {
  const { method = "GET", query, body, headers, signal } = options;
  const late = AbortSignal.timeout(ANSWER_MS_MAX);
  let response: Response;
  try {
    response = await fetch(new URL(withQuery(path, query), API_URL), {
      method,
      headers: {
        ...headers,
        ...(body === undefined ? {} : { "content-type": "application/json" }),
      },
      body: body === undefined ? undefined : JSON.stringify(body),
      signal: signal === undefined ? late : AbortSignal.any([signal, late]),
    });
  } catch (error) {
    if (signal?.aborted) throw error;
    setReachable(false);
    throw new RequestError("", UNREACHABLE, 0);
  }
  const error = response.ok ? null : await errorOf(response);
  setReachable(error === null || !isAway(error));
  if (error !== null) throw error;
  return response.status === 204 ? undefined as T : await response.json();
}
