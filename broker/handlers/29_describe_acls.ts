/** API 29, DescribeAcls: returns the ACLs that match a filter, grouped by resource. */
import { KafkaError } from "../../protocol/errors.ts";
import {
  DescribeAcls,
  type DescribeAclsResponse,
} from "../../protocol/messages/29_describe_acls.ts";
import { matchesAcl } from "../../security/acl_filter.ts";
import { requireKnownElements } from "./shared/acl_elements.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

type Resource = NonNullable<DescribeAclsResponse["resources"]>[number];

export const describeAcls = apiHandler({
  api: DescribeAcls,
  handle(request, { services: { image, authorizer } }) {
    const { resourceTypeFilter, patternTypeFilter, operation, permissionType } = request;
    requireKnownElements("DescribeAcls", [
      resourceTypeFilter,
      patternTypeFilter,
      operation,
      permissionType,
    ]);
    if (authorizer === null) {
      throw new KafkaError("SECURITY_DISABLED", "No Authorizer is configured on the broker");
    }
    const resources = new Map<
      string,
      Resource & { acls: NonNullable<Resource["acls"]>[number][] }
    >();
    for (const acl of image.acls.values()) {
      if (!matchesAcl(request, acl)) continue;
      const { resourceType, resourceName, patternType } = acl;
      const { principal, host, operation, permissionType } = acl;
      const key = `${resourceType}/${patternType}/${resourceName}`;
      let resource = resources.get(key);
      if (resource === undefined) {
        resource = { resourceType, resourceName, patternType, acls: [] };
        resources.set(key, resource);
      }
      resource.acls.push({ principal, host, operation, permissionType });
    }
    return { resources: [...resources.values()] };
  },
  failed: ({ code, message }) => ({ errorCode: code, errorMessage: message }),
});
