/** API 31, DeleteAcls: handled by the controller. */
import { deleteAcls as decide } from "../../cluster/controller/acls.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { DeleteAcls } from "../../protocol/messages/31_delete_acls.ts";
import { requireKnownElements } from "./shared/acl_elements.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const deleteAcls = apiHandler({
  api: DeleteAcls,
  forwards: "all",
  handle(request, { services: { authorizer, controller } }) {
    for (const each of request.filters) {
      requireKnownElements("DeleteAcls", [
        each.resourceTypeFilter,
        each.patternTypeFilter,
        each.operation,
        each.permissionType,
      ]);
    }
    if (authorizer === null) {
      throw new KafkaError("SECURITY_DISABLED", "No Authorizer is configured.");
    }
    return controller.submit((context) => decide(request, context));
  },
  failed({ code, message }, { filters }) {
    return { filterResults: filters.map(() => ({ errorCode: code, errorMessage: message })) };
  },
});
