/**
 * Dispatches a request to its handler: looks up the API and version, decodes the request, and
 * converts errors to the API's error response.
 */
import { DecodeError, type Reader } from "../../protocol/codec/reader.ts";
import { isFlexible } from "../../protocol/codec/shape.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import type { Draft, Message } from "../../protocol/schema/schema.ts";
import { principalText } from "../../security/principal.ts";
import { failedInSteps, throttled } from "./handle_request.ts";
import type { ApiEntry, RequestContext } from "./api_handler.ts";
import { apiEntry } from "./api_table.ts";
import { handleOrForward } from "./forwarding.ts";
import { holdingFrame, inSteps, inStepsIfLarge } from "./incremental.ts";
import type { RequestCounts } from "../metrics/request_metrics.ts";
import type { Client } from "../network/client.ts";
import {
  CloseConnectionError,
  type Outcome,
  type RequestProcessor,
} from "../network/connection.ts";
import { encodedInSteps, isLargeResponse, type OutgoingResponse } from "../network/response.ts";
import { RequestThrottle } from "../quotas/request_throttle.ts";
import {
  type DecodedRequest,
  decodeLarge,
  decodeOrdinary,
  requestReader,
} from "./request_decoding.ts";
import type { Services } from "./services.ts";
import {
  Deferred,
  type Eventual,
  type MaybePromise,
  undefer,
} from "../../lib/async/maybe_promise.ts";

/** The size of the API key, version and correlation ID that start every request, in bytes. */
const HEADER_BYTES_MIN = 8;

/** Produce and Fetch make up most requests, and usually have few partitions. */
const isProduceOrFetch = (key: number) => key === Produce.key || key === Fetch.key;

/**
 * Maps a listener and principal to a promise that resolves when its last large request has been
 * decoded.
 */
type DecodingQueues = Map<string, Promise<void>>;

/** Creates the function that connections pass their requests to. */
export function createProcessor(services: Services): RequestProcessor {
  const queues: DecodingQueues = new Map();
  return (frame, start, end, client) => {
    try {
      return processRequest(requestReader(frame, start, end), client, services, queues);
    } catch (error) {
      return rethrowDecodeError(error);
    }
  };
}

function rethrowDecodeError(error: unknown): never {
  if (!(error instanceof DecodeError)) throw error;
  throw new CloseConnectionError(`failed to decode request: ${error.message}`);
}

/**
 * Decodes one large request per principal at a time. More connections therefore give a principal neither a
 * larger share of the decoding time nor more partly decoded requests in memory. Each listener has separate
 * queues, because nodes and clients are all `User:ANONYMOUS` without authentication.
 */
function enqueue<T>(queues: DecodingQueues, client: Client, decode: () => Promise<T>): Promise<T> {
  const key = `${client.listener} ${principalText(client.principal)}`;
  const decoding = queues.get(key)?.then(decode) ?? decode();
  const dequeue = () => {
    if (queues.get(key) === last) queues.delete(key);
  };
  const last: Promise<void> = decoding.then(dequeue, dequeue);
  queues.set(key, last);
  return decoding;
}

function processRequest(
  reader: Reader,
  client: Client,
  services: Services,
  queues: DecodingQueues,
): Eventual<Outcome> {
  if (reader.remaining < HEADER_BYTES_MIN) {
    throw new CloseConnectionError(
      `request too short: got ${reader.remaining} bytes, need at least ${HEADER_BYTES_MIN}`,
    );
  }
  const { view, pos } = reader;
  const requestBytes = reader.remaining;
  const entry = requireEntry(view.getInt16(pos), client);
  const version = view.getInt16(pos + 2);
  const { api, min, max } = entry;
  if (version < min || version > max) {
    if (api.key === ApiVersions.key) {
      const counts = services.counts.requests.of(api);
      return unsupportedApiVersions(view.getInt32(pos + 4), entry, counts);
    }
    throw new CloseConnectionError(`unsupported version ${version} of ${api.name}`);
  }
  const decode = client.hasConnection ? entry.handler.decode : undefined;
  const decodeBody = decode && (() => decode(reader, version, client, services));
  const decoded = decodeOrdinary(api, version, reader, decodeBody);
  if (decoded !== null) return dispatch(entry, decoded, requestBytes, client, services, null);
  const { scheduler, clock } = services;
  const steps = decodeLarge(api, version, reader.bytes.subarray(pos, reader.end));
  let decodingMs = 0;
  const measure = (step: () => void) => {
    const startMs = clock.monotonic();
    step();
    decodingMs += clock.monotonic() - startMs;
  };
  return holdingFrame(
    client,
    enqueue(queues, client, () => scheduler.runLater(steps, "request", measure)).catch(
      rethrowDecodeError,
    ),
    (large) => undefer(dispatch(entry, large, requestBytes, client, services, decodingMs)),
  );
}

/** `decodingMs` is the time that a large request took to decode; null for an ordinary request. */
function dispatch(
  entry: ApiEntry,
  { header, request }: DecodedRequest,
  requestBytes: number,
  client: Client,
  services: Services,
  decodingMs: number | null,
): Eventual<Outcome> {
  const { api, handler } = entry;
  const { correlationId, clientId, requestApiVersion: version } = header;
  const isLarge = decodingMs !== null;
  client.clientId = clientId;
  const { quotas, clock } = services;
  // The node's internal requests are exempt from quotas: they belong to no client, and other work
  // waits for them.
  const throttle = quotas.areEnabled && !client.isNode
    ? new RequestThrottle(quotas, client, clientId, requestBytes, clock, decodingMs ?? 0)
    : null;
  const counts = services.counts.requests.of(api, request);
  counts.recordRequest(version);
  const context: RequestContext = { services, client, clientId, version, throttle, isLarge };
  const respond = (result: Draft<Message> | null): Outcome | Promise<Outcome> => {
    const body = throttle === null ? result : throttled(handler, throttle, result);
    if (body === null) return null;
    counts.recordResponse(version, body);
    const response = {
      counts,
      message: api.response,
      version,
      headerVersion: responseHeaderVersion(entry, version),
      correlationId,
      body,
    };
    return isLarge || (!isProduceOrFetch(api.key) && isLargeResponse(body))
      ? inSteps(context, encodedInSteps(response))
      : response;
  };
  const respondWithError = (error: unknown) => {
    const result = inStepsIfLarge(context, failedInSteps(handler, error, request, context));
    return result instanceof Promise ? result.then(respond) : respond(result);
  };
  const whenHandled = (result: MaybePromise<Draft<Message> | null>) =>
    result instanceof Promise ? result.then(respond, respondWithError) : respond(result);
  try {
    const result = handler.forwards === "all"
      ? handleOrForward(handler, request, context)
      : handler.handle(request, context);
    throttle?.markHandled();
    if (result instanceof Deferred) return new Deferred(() => whenHandled(result.evaluate()));
    return whenHandled(result);
  } catch (error) {
    return respondWithError(error);
  }
}

function requireEntry(key: number, client: Client): ApiEntry {
  const entry = apiEntry(key);
  if (entry?.api.listeners.includes(client.role)) return entry;
  throw new CloseConnectionError(`API ${key} is not enabled on listener ${client.listener}`);
}

/**
 * An ApiVersions response always uses header version 0, because the client does not know the
 * supported versions yet (KIP-511).
 */
export function responseHeaderVersion({ api }: ApiEntry, version: number): number {
  return api.key !== ApiVersions.key && isFlexible(api.response, version) ? 1 : 0;
}

/**
 * An unsupported ApiVersions version gets a version 0 response with the supported range, so that
 * the client can retry.
 */
function unsupportedApiVersions(
  correlationId: number,
  { api, min, max }: ApiEntry,
  counts: RequestCounts,
): OutgoingResponse {
  const body = {
    errorCode: ErrorCode.UNSUPPORTED_VERSION,
    apiKeys: [{ apiKey: api.key, minVersion: min, maxVersion: max }],
  } as Draft<Message>;
  counts.recordRequest(0);
  counts.recordResponse(0, body);
  return { message: api.response, version: 0, headerVersion: 0, correlationId, body, counts };
}
