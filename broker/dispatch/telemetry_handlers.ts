/** The handlers for client telemetry, which clients call only if a subscription exists. */
import { getTelemetrySubscriptions } from "../handlers/71_get_telemetry_subscriptions.ts";
import { pushTelemetry } from "../handlers/72_push_telemetry.ts";
import type { ApiHandler } from "./api_handler.ts";

export const HANDLERS: readonly ApiHandler[] = [getTelemetrySubscriptions, pushTelemetry];
