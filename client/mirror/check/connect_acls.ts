/** AlterConfigs on the group `connect-NAME` is harmless in Kafka, but controls the connector NAME here. */
import { shellWord } from "../../../lib/text/printable.ts";
import {
  AclOperation,
  ANY_USER,
  PatternType,
  ResourceType,
  WILDCARD,
} from "../../../security/acl.ts";
import { isDeny, type SourceAcl, sourceAclText } from "../../../security/mirrored_acls.ts";
import type { Findings } from "./findings.ts";

type Pattern = Pick<SourceAcl, "resourceName" | "patternType">;

const CONNECTORS: Pattern = { resourceName: "connect-", patternType: PatternType.PREFIXED };

function covers({ resourceName: name, patternType }: Pattern, inner: Pattern): boolean {
  if (patternType === PatternType.PREFIXED) return inner.resourceName.startsWith(name);
  return name === WILDCARD || (name === inner.resourceName && patternType === inner.patternType);
}

function altersGroupConfigs({ resourceType, operation }: SourceAcl): boolean {
  return resourceType === ResourceType.GROUP &&
    (operation === AclOperation.ALL || operation === AclOperation.ALTER_CONFIGS);
}

export function checkConnectAcls(
  findings: Findings,
  copied: readonly SourceAcl[],
  existing: readonly SourceAcl[],
): void {
  const denials = [...copied, ...existing].filter(altersGroupConfigs).filter(isDeny);
  for (const acl of copied.filter(altersGroupConfigs)) {
    // A DENY that is no wider than the ACL cannot be the first ACL on a group.
    const opened = covers(acl, CONNECTORS) ? CONNECTORS : acl;
    if (isDeny(acl) || !covers(CONNECTORS, opened)) continue;
    const isDenied = denials.some((deny) =>
      covers(deny, opened) && [acl.principal, ANY_USER].includes(deny.principal) &&
      [acl.host, WILDCARD].includes(deny.host)
    );
    if (isDenied) continue;
    const group = shellWord(opened.resourceName) +
      (opened.patternType === PatternType.PREFIXED ? " --prefix" : "");
    findings.warn(
      "connectors",
      `the copied ACL "${sourceAclText(acl)}" also allows managing connectors and reading their ` +
        "passwords; to prevent that, run this against this cluster, not the source: " +
        `takhin acl add ${shellWord(acl.principal)} alter-configs --group ${group} --deny`,
    );
  }
}
