/** API 94, UnregisterController: unregisters a controller that has been permanently removed. */
import { unregisterController as decide } from "../../cluster/controller/brokers.ts";
import { errorMessage } from "../../protocol/errors.ts";
import { UnregisterController } from "../../protocol/messages/94_unregister_controller.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const unregisterController = apiHandler({
  api: UnregisterController,
  forwards: "all",
  async handle({ controllerId }, { services }) {
    await services.controller.submit((context) => decide(controllerId, context));
    return {};
  },
  failed: ({ code, message }) => ({
    errorCode: code,
    errorMessage: message ?? errorMessage(code),
  }),
});
