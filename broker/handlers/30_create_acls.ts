/** API 30, CreateAcls: handled by the controller. */
import { createAcls as decide } from "../../cluster/controller/acls.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { CreateAcls } from "../../protocol/messages/30_create_acls.ts";
import { requireKnownElements } from "./shared/acl_elements.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const createAcls = apiHandler({
  api: CreateAcls,
  forwards: "all",
  handle(request, { services: { authorizer, controller } }) {
    for (const each of request.creations) {
      requireKnownElements("CreateAcls", [
        each.resourceType,
        each.resourcePatternType,
        each.operation,
        each.permissionType,
      ]);
    }
    if (authorizer === null) {
      throw new KafkaError("SECURITY_DISABLED", "No Authorizer is configured.");
    }
    return controller.submit((context) => decide(request, context));
  },
  failed({ code, message }, { creations }) {
    return { results: creations.map(() => ({ errorCode: code, errorMessage: message })) };
  },
});
