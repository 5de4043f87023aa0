/**
 * API 70, ControllerRegistration: a controller registers its listeners with the active controller
 * (KIP-919).
 */
import { registerController } from "../../cluster/controller/brokers.ts";
import { withKafkaMark } from "../../cluster/mixed/migration.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { ControllerRegistration } from "../../protocol/messages/70_controller_registration.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

/** Far more than a controller has. They are written in one record, without yielding. */
const LISTENERS_AND_FEATURES_MAX = 1000;

export const controllerRegistration = apiHandler({
  api: ControllerRegistration,
  async handle(request, { services, client }) {
    if (request.listeners.length + request.features.length > LISTENERS_AND_FEATURES_MAX) {
      throw new KafkaError(
        "INVALID_REQUEST",
        `A controller may have at most ${LISTENERS_AND_FEATURES_MAX} listeners and features.`,
      );
    }
    const marked = withKafkaMark(request, client.software?.name);
    await services.controller.submit((context) => registerController(marked, context));
    return {};
  },
  failed: ({ code, message }) => ({ errorCode: code, errorMessage: message }),
});
