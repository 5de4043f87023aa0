/** API 71, GetTelemetrySubscriptions: returns the metrics that a client should push (KIP-714). */
import {
  GetTelemetrySubscriptions,
} from "../../protocol/messages/71_get_telemetry_subscriptions.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const getTelemetrySubscriptions = apiHandler({
  api: GetTelemetrySubscriptions,
  handle: ({ clientInstanceId }, { services: { telemetry }, clientId, client }) =>
    telemetry.subscribe(clientInstanceId, clientId, client),
  failed: ({ code }) => ({ errorCode: code }),
});
