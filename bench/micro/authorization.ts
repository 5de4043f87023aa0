/** Benchmarks the authorization check of a Produce request with many ACLs. */
import { AclOperation, ResourceType } from "../../security/acl.ts";
import { Authorizer } from "../../security/authorizer.ts";
import { userNamed } from "../../security/principal.ts";
import { aclsOf } from "../../security/testing/acls.ts";
import type { MicroGroup } from "./runner.ts";

const ACLS = 10_000;

/** Each ACL allows one user to write to one topic. */
export function authorizationGroups(): MicroGroup[] {
  const authorizer = new Authorizer({ superUsers: new Set(), allowIfNoAcl: false });
  const acls = aclsOf(
    ...Array.from({ length: ACLS }, (_, i) => ({
      name: `orders-${i}`,
      user: `user-${i}`,
      operation: "WRITE" as const,
      pattern: i % 10 === 0 ? "PREFIXED" as const : "LITERAL" as const,
    })),
  );
  authorizer.acls.update(acls);
  const permissions = authorizer.permissionsOf(userNamed("user-7"), "127.0.0.1");
  const permits = (topic: string) =>
    permissions.permits(AclOperation.WRITE, ResourceType.TOPIC, topic);
  let calls = 0;
  return [{
    name: `topic authorization with ${ACLS} ACLs`,
    cases: [
      { name: "cache hit", bytes: 0, run: () => permits("orders-7") },
      { name: "cache miss", bytes: 0, run: () => permits(`orders-7-${calls++}`) },
    ],
  }];
}
