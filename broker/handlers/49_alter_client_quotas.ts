/** API 49, AlterClientQuotas: handled by the controller (KIP-546). */
import { alterClientQuotas as decide } from "../../cluster/controller/client_quotas.ts";
import { errorMessage } from "../../protocol/errors.ts";
import { AlterClientQuotas } from "../../protocol/messages/49_alter_client_quotas.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const alterClientQuotas = apiHandler({
  api: AlterClientQuotas,
  forwards: "all",
  handle: (request, { services }) =>
    services.controller.submit((context) => decide(request, context)),
  failed({ code }, { entries }) {
    return {
      entries: entries.map(({ entity }) => ({
        errorCode: code,
        errorMessage: errorMessage(code),
        entity,
      })),
    };
  },
});
