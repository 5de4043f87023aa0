/** API 58, Envelope: wraps a request that a broker forwards to the active controller (KIP-590). */
import { addressText } from "../../lib/net/ip_address.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { encode, encodeInSteps } from "../../protocol/codec/codec.ts";
import { DecodeError } from "../../protocol/codec/reader.ts";
import { isFlexible } from "../../protocol/codec/shape.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { ResponseHeader } from "../../protocol/headers.ts";
import {
  Envelope,
  type EnvelopeRequest,
  type EnvelopeResponse,
} from "../../protocol/messages/58_envelope.ts";
import type { Draft, Message } from "../../protocol/schema/schema.ts";
import { failedInSteps, isNotController, throttled } from "../dispatch/handle_request.ts";
import {
  type ApiEntry,
  type ApiHandler,
  apiHandler,
  type RequestContext,
} from "../dispatch/api_handler.ts";
import { deserializePrincipal } from "../authentication/principal_serde.ts";
import { Client } from "../network/client.ts";
import { holdingFrame, inSteps } from "../dispatch/incremental.ts";
import { decodeLarge, decodeOrdinary, requestReader } from "../dispatch/request_decoding.ts";
import { RequestThrottle } from "../quotas/request_throttle.ts";

/** Looks up the API of a forwarded request. */
export type FindApi = (key: number) => ApiEntry | undefined;

interface Forwarded {
  readonly handler: ApiHandler;
  readonly request: Parameters<ApiHandler["handle"]>[0];
  readonly correlationId: number;
  /** The context of the original client. */
  readonly context: RequestContext;
}

/** Throws INVALID_REQUEST, or UNSUPPORTED_VERSION if the two nodes have incompatible versions. */
function* unwrap(
  envelope: EnvelopeRequest,
  outer: RequestContext,
  findApi: FindApi,
): Steps<Forwarded> {
  const { services } = outer;
  const host = addressText(envelope.clientHostAddress);
  if (host === null) {
    throw new KafkaError("INVALID_REQUEST", "Failed to parse client address from envelope");
  }
  const reader = requestReader(envelope.requestData, 0, envelope.requestData.length);
  const { view, remaining } = reader;
  const entry = remaining < 4 ? undefined : findApi(view.getInt16(0));
  if (entry === undefined) throw new KafkaError("UNSUPPORTED_VERSION");
  const { api, min, max } = entry;
  if (entry.handler.forwards === undefined) {
    throw new KafkaError("INVALID_REQUEST", `API ${api.name} is not eligible for forwarding`);
  }
  const version = view.getInt16(2);
  if (version < min || version > max) throw new KafkaError("UNSUPPORTED_VERSION");
  const { header, request } = decodeOrdinary(api, version, reader) ??
    (yield* decodeLarge(api, version, envelope.requestData));
  const { clientId, correlationId } = header;
  const client = new Client(host, 0, outer.client.listener, "controller");
  client.identify(deserializePrincipal(envelope.requestPrincipal));
  const { quotas, clock } = services;
  const throttle = quotas.areEnabled
    ? new RequestThrottle(quotas, client, clientId, envelope.requestData.length, clock)
    : null;
  return {
    handler: entry.handler,
    request,
    correlationId,
    context: { services, client, clientId, version, throttle, forwardedId: correlationId },
  };
}

function* unwrapOrReject(...envelope: Parameters<typeof unwrap>): Steps<Forwarded> {
  try {
    return yield* unwrap(...envelope);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new KafkaError("UNSUPPORTED_VERSION", error.message);
  }
}

async function handleForwarded({ handler, request, context }: Forwarded): Promise<Draft<Message>> {
  const { throttle } = context;
  let body: Draft<Message> | null;
  try {
    body = await handler.handle(request, context);
  } catch (error) {
    // The forwarding broker retries with the next controller.
    if (isNotController(error)) throw error;
    body = await inSteps(context, failedInSteps(handler, error, request, context));
  }
  return (throttle === null ? body : throttled(handler, throttle, body)) ?? {};
}

async function respond(
  request: EnvelopeRequest,
  context: RequestContext,
  findApi: FindApi,
): Promise<EnvelopeResponse> {
  const forwarded = await inSteps(context, unwrapOrReject(request, context, findApi));
  const { handler: { api }, correlationId, context: { version } } = forwarded;
  const body = await handleForwarded(forwarded);
  const writer = new Writer();
  const headerVersion = isFlexible(api.response, version) ? 1 : 0;
  encode(ResponseHeader, headerVersion, { correlationId }, writer);
  await inSteps(context, encodeInSteps(api.response, version, body, writer));
  return { responseData: writer.copy(), errorCode: ErrorCode.NONE };
}

export const envelope = (findApi: FindApi) =>
  apiHandler({
    api: Envelope,
    handle(request, context) {
      // The forwarded request starts with its API key.
      const module = findApi(request.requestData[0] << 8 | request.requestData[1])?.module;
      const run = () => respond(request, context, findApi);
      return module?.isLoaded === false ? holdingFrame(context.client, module.load(), run) : run();
    },
    failed: ({ code }) => ({ errorCode: code }),
  });
