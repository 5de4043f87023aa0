/** API 72, PushTelemetry: receives client metrics (KIP-714, KIP-1076). */
import { PushTelemetry } from "../../protocol/messages/72_push_telemetry.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const pushTelemetry = apiHandler({
  api: PushTelemetry,
  handle(request, { services: { telemetry }, clientId, client }) {
    telemetry.push(request, clientId, client);
    return {};
  },
  failed: ({ code }) => ({ errorCode: code }),
});
