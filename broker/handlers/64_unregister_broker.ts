/** API 64, UnregisterBroker: unregisters a broker that has been permanently removed (KIP-500). */
import { unregisterBroker as decide } from "../../cluster/controller/brokers.ts";
import { errorMessage } from "../../protocol/errors.ts";
import { UnregisterBroker } from "../../protocol/messages/64_unregister_broker.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const unregisterBroker = apiHandler({
  api: UnregisterBroker,
  forwards: "all",
  async handle({ brokerId }, { services }) {
    await services.controller.submit((context) => decide(brokerId, context));
    return {};
  },
  failed: ({ code, message }) => ({
    errorCode: code,
    errorMessage: message ?? errorMessage(code),
  }),
});
