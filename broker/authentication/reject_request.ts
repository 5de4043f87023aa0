/** Builds the API-specific error response for a request, without handling it. */
import { decode } from "../../protocol/codec/codec.ts";
import { Reader } from "../../protocol/codec/reader.ts";
import { isFlexible } from "../../protocol/codec/shape.ts";
import { RequestHeader } from "../../protocol/headers.ts";
import { apiEntry } from "../dispatch/api_table.ts";
import { responseHeaderVersion } from "../dispatch/dispatcher.ts";
import { CloseConnectionError } from "../network/connection.ts";
import type { Services } from "../dispatch/services.ts";
import type { RejectRequest } from "./authentication_gate.ts";

/** The client has not authenticated, so a request that names more resources is not decoded or echoed. */
const PARTS_MAX = 1_000;

export function createRequestRejecter(services: Services): RejectRequest {
  return (frame, start, end, client, code) => {
    const reader = new Reader(frame, start, end, PARTS_MAX);
    const key = reader.view.getInt16(start);
    const version = reader.view.getInt16(start + 2);
    const entry = apiEntry(key);
    if (entry === undefined || version < entry.min || version > entry.max) {
      throw new CloseConnectionError(`unsupported version ${version} of API key ${key}`);
    }
    const { api, handler } = entry;
    const headerVersion = isFlexible(api.request, version) ? 2 : 1;
    const { correlationId, clientId } = decode(RequestHeader, headerVersion, reader);
    const request = decode(api.request, version, reader);
    const context = { services, client, clientId, version, throttle: null };
    return {
      message: api.response,
      version,
      headerVersion: responseHeaderVersion(entry, version),
      correlationId,
      body: handler.failed({ code, message: null }, request, context),
    };
  };
}
