/** Checks the source principal's permissions, and the source's ACLs. */
import { isCoordinatorTopic } from "../../../config/internal_topics.ts";
import { topicSelector } from "../../../config/mirror/topic_selection.ts";
import { chunks } from "../../../lib/collections/chunks.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import {
  AclOperation,
  type OperationName,
  PatternType,
  ResourceType,
  WILDCARD,
} from "../../../security/acl.ts";
import {
  isCopiedAcl,
  isDeny,
  NO_AUTHORIZER,
  sourceAclText,
  unsupportedAclProblem,
} from "../../../security/mirrored_acls.ts";
import { type AclBinding, describeAcls } from "../../admin/acls.ts";
import { committedOffsetsOn } from "../../admin/group_offsets.ts";
import { listGroupsOn } from "../../admin/groups.ts";
import { nullOn } from "../../admin/requests.ts";
import { type ClusterClient, type Node, requireNoError } from "../../cluster.ts";
import { type CheckContext, namesText } from "./findings.ts";

/** The last Metadata version that has the cluster's authorized operations. */
const CLUSTER_OPERATIONS_VERSION = 10;
const GROUPS_PER_REQUEST = 200;

/** Only a wildcard ACL matches this name. Describing it creates nothing. */
const PROBE = "takhin-mirror-permission-probe";

/** Returns those of the cluster operations that the client's principal is known to lack. */
export async function deniedOnCluster(
  client: ClusterClient,
  node: Node,
  operations: readonly OperationName[],
): Promise<OperationName[]> {
  const request = { topics: [], includeClusterAuthorizedOperations: true };
  const { clusterAuthorizedOperations: bits } = await client
    .sendToNode(node, Metadata, request, CLUSTER_OPERATIONS_VERSION);
  return operations.filter((name) => bits >= 0 && (bits & (1 << AclOperation[name])) === 0);
}

/** A listing omits the topics that the principal may not describe, so they are requested by name. */
export async function checkHiddenTopics(context: CheckContext): Promise<void> {
  const { findings, source, request, local, selected } = context;
  const named = (request.include ?? "").replaceAll("\\.", ".").split("|")
    .filter((name) => /^[\w.-]{1,249}$/.test(name)).filter(topicSelector(request));
  const copied = local.mirrored.keys().filter((name) =>
    local.mirrored.get(name)!.state === "mirroring"
  );
  const { topics } = await source.metadata([...new Set([PROBE, ...named, ...copied])]);
  const remedy = "grant the mirror's principal Read and DescribeConfigs on";
  for (const { name, errorCode } of topics) {
    if (errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) continue;
    if (name !== PROBE) {
      findings.block(name!, `the source denies access to the topic; ${remedy} it`);
      continue;
    }
    findings[selected.length === 0 && local.settings === null ? "block" : "warn"](
      "topics",
      `the source hides topics without a permission, so they are not mirrored; ${remedy} all that you need`,
    );
  }
}

/** Returns the groups that the principal may describe. FindCoordinator could create a topic, so it is not used. */
export async function checkGroups(
  { findings, source, sourceNodes }: CheckContext,
): Promise<string[]> {
  const [allowed, denied] = [new Set<string>(), new Set<string>()];
  await Promise.all(sourceNodes.map(async (node) => {
    const ids = await source.withRetries(async () => {
      const { errorCode, groups } = await listGroupsOn(source, node);
      requireNoError(errorCode);
      return groups.map(({ groupId }) => groupId);
    });
    for (const chunk of chunks([PROBE, ...ids], GROUPS_PER_REQUEST)) {
      for (const { groupId, errorCode } of await committedOffsetsOn(source, node, chunk)) {
        (errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED ? denied : allowed).add(groupId);
      }
    }
  }));
  allowed.delete(PROBE);
  const lacksWildcard = denied.delete(PROBE);
  const remedy = lacksWildcard
    ? "grant the mirror's principal Describe on the groups that you migrate"
    : "grant the mirror's principal Describe on each by name, because a wildcard or prefixed ACL " +
      "would lock clients out of the groups that have no ACL";
  if (denied.size > 0) {
    const names = namesText([...denied]);
    findings.block("groups", `the source denies access to the offsets of ${names}; ${remedy}`);
  } else if (lacksWildcard) {
    findings.warn("groups", `the source may deny access to the offsets of new groups; ${remedy}`);
  }
  return [...allowed];
}

function checkCoveredTopics({ findings, local }: CheckContext, acls: readonly AclBinding[]): void {
  const ofTopics = acls.filter(({ resourceType }) => resourceType === ResourceType.TOPIC);
  const byPattern = Map.groupBy(
    ofTopics,
    ({ resourceName, patternType }) =>
      patternType === PatternType.PREFIXED ? resourceName + WILDCARD : resourceName,
  );
  for (const name of local.topics.keys()) {
    if (local.mirrored.has(name) || isCoordinatorTopic(name)) continue;
    const patterns = Array.from(
      { length: name.length + 1 },
      (_, end) => name.slice(0, end) + WILDCARD,
    );
    const covering = patterns.flatMap((pattern) => byPattern.get(pattern) ?? [])
      .concat(byPattern.get(name)?.filter(isDeny) ?? []);
    if (covering.length === 0) continue;
    const list = namesText(covering.map(sourceAclText));
    findings.warn(
      name,
      `copied wildcard, prefixed or DENY ACLs also cover this local topic: ${list}`,
    );
  }
}

export async function checkAcls(context: CheckContext): Promise<void> {
  const { findings, source, local } = context;
  const acls = await describeAcls(source).catch(nullOn("SECURITY_DISABLED"));
  const hasAuthorizer = null !== await describeAcls(local.client, { resourceName: PROBE })
    .catch(nullOn("SECURITY_DISABLED"));
  if (acls === null || acls.length === 0) {
    if (!hasAuthorizer) return;
    return findings.warn(
      "acls",
      "the source has no ACLs, but this cluster has an authorizer; create ACLs for your clients",
    );
  }
  if (!hasAuthorizer) findings.block("acls", NO_AUTHORIZER);
  const copied = acls.filter(isCopiedAcl);
  for (const problem of copied.map(unsupportedAclProblem)) {
    if (problem !== null) findings.block("acls", problem);
  }
  const report = (message: string, listed: readonly AclBinding[]): void => {
    if (listed.length > 0) {
      findings.warn("acls", `${message}: ${namesText(listed.map(sourceAclText))}`);
    }
  };
  report(
    "cluster, user and delegation token ACLs are not copied; recreate those that you need",
    acls.filter((acl) => !isCopiedAcl(acl)),
  );
  report(
    "ACLs for roles or groups of users match no client here; recreate them for each user",
    copied.filter(({ principal }) => !principal.startsWith("User:")),
  );
  checkCoveredTopics(context, copied);
}
