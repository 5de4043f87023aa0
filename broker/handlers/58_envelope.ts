/** API 58, Envelope: a request that another broker hands on to the active controller (KIP-590). */
import { addressText } from "../../lib/net/ip_address.ts";
import type { Steps } from "../../lib/async/pacer.ts";
import { encode, encodeInSteps } from "../../protocol/codec/codec.ts";
import { DecodeError } from "../../protocol/codec/reader.ts";
import { isFlexible } from "../../protocol/codec/shape.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { ResponseHeader } from "../../protocol/headers.ts";
import { Envelope, type EnvelopeRequest } from "../../protocol/messages/58_envelope.ts";
import type { Draft, Message } from "../../protocol/schema/schema.ts";
import { failedInSteps, isNotController, throttled } from "../dispatch/handle_request.ts";
import {
  type ApiEntry,
  type ApiHandler,
  apiHandler,
  type RequestContext,
} from "../dispatch/api_handler.ts";
import { principalFrom } from "../authentication/principal_serde.ts";
import { Client } from "../network/client.ts";
import { inSteps } from "../dispatch/incremental.ts";
import { decodeLarge, decodeOrdinary, requestReader } from "../dispatch/request_decoding.ts";
import { RequestThrottle } from "../quotas/request_throttle.ts";

/** Where to find a forwarded request's API. */
export type FindApi = (key: number) => ApiEntry | undefined;

interface Forwarded {
  readonly handler: ApiHandler;
  readonly request: Parameters<ApiHandler["handle"]>[0];
  readonly correlationId: number;
  /** The client that asked the other broker. */
  readonly context: RequestContext;
}

/** Throws INVALID_REQUEST or, where the versions of the nodes do not fit, UNSUPPORTED_VERSION. */
function* open(
  envelope: EnvelopeRequest,
  outer: RequestContext,
  findApi: FindApi,
): Steps<Forwarded> {
  const { services } = outer;
  const host = addressText(envelope.clientHostAddress);
  if (host === null) throw new KafkaError("INVALID_REQUEST", "the client has no address");
  const reader = requestReader(envelope.requestData, 0, envelope.requestData.length);
  const { view, remaining } = reader;
  const entry = remaining < 4 ? undefined : findApi(view.getInt16(0));
  if (entry === undefined) throw new KafkaError("UNSUPPORTED_VERSION");
  const { api, handler, min, max } = entry;
  if (handler.forwards === undefined) {
    throw new KafkaError("INVALID_REQUEST", `${api.name} is not for the controller`);
  }
  const version = view.getInt16(2);
  if (version < min || version > max) throw new KafkaError("UNSUPPORTED_VERSION");
  const { header, request } = decodeOrdinary(api, version, reader) ??
    (yield* decodeLarge(api, version, envelope.requestData));
  const { clientId, correlationId } = header;
  const client = new Client(host, 0, outer.client.listener, "controller");
  client.identify(principalFrom(envelope.requestPrincipal));
  const { quotas, clock } = services;
  const throttle = quotas.areEnabled
    ? new RequestThrottle(quotas, client, clientId, envelope.requestData.length, clock)
    : null;
  return {
    handler,
    request,
    correlationId,
    context: { services, client, clientId, version, throttle, forwardedId: correlationId },
  };
}

function* openOrRefuse(...envelope: Parameters<typeof open>): Steps<Forwarded> {
  try {
    return yield* open(...envelope);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new KafkaError("UNSUPPORTED_VERSION", error.message);
  }
}

async function answer({ handler, request, context }: Forwarded): Promise<Draft<Message>> {
  const { throttle } = context;
  let body: Draft<Message> | null;
  try {
    body = await handler.handle(request, context);
  } catch (error) {
    // Whoever forwards it asks the next controller.
    if (isNotController(error)) throw error;
    body = await inSteps(context, failedInSteps(handler, error, request, context));
  }
  return (throttle === null ? body : throttled(handler, throttle, body)) ?? {};
}

export const envelope = (findApi: FindApi) =>
  apiHandler({
    api: Envelope,
    async handle(request, context) {
      const forwarded = await inSteps(context, openOrRefuse(request, context, findApi));
      const { handler: { api }, correlationId, context: { version } } = forwarded;
      const body = await answer(forwarded);
      const writer = new Writer();
      const headerVersion = isFlexible(api.response, version) ? 1 : 0;
      encode(ResponseHeader, headerVersion, { correlationId }, writer);
      await inSteps(context, encodeInSteps(api.response, version, body, writer));
      return { responseData: writer.copy(), errorCode: ErrorCode.NONE };
    },
    failed: ({ code }) => ({ errorCode: code }),
  });
