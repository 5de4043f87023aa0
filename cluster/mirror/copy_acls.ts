/** Builds the records that make the copied ACLs match a complete listing of the source's. */
import { createHash } from "node:crypto";
import type { Steps } from "../../lib/async/steps.ts";
import { uuidText } from "../../protocol/codec/uuid.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { PatternType, ResourceType } from "../../security/acl.ts";
import {
  isCopiedAcl,
  isDeny,
  type SourceAcl,
  unsupportedAclProblem,
} from "../../security/mirrored_acls.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { revisionOf } from "./copy_topics.ts";

export interface SourceAcls {
  readonly sourceClusterId: string;
  readonly acls: readonly SourceAcl[];
  /** Whether a name belongs to an unrelated local topic, to which the source must not grant access. */
  readonly isLocalTopic: (name: string) => boolean;
}

/** Record IDs are derived from this text, so its format must never change. */
function identityOf(acl: SourceAcl): string {
  const { resourceType, resourceName, patternType, principal, host } = acl;
  const entry = [principal, host, acl.operation, acl.permissionType];
  return JSON.stringify([resourceType, resourceName, patternType, ...entry]);
}

/** With the cluster ID in it, a later mirror of another source does not revoke this one's ACLs. */
function copiedAclId(sourceClusterId: string, identity: string): string {
  return uuidText(createHash("sha256").update(sourceClusterId + identity).digest());
}

function opensTopic(acl: SourceAcl, matches: (name: string) => boolean): boolean {
  return !isDeny(acl) && acl.resourceType === ResourceType.TOPIC &&
    acl.patternType === PatternType.LITERAL && matches(acl.resourceName);
}

/** DENY ACLs are added first and removed last, so the records can be split into batches. */
export function* aclRecords(
  source: SourceAcls,
  image: MetadataImage,
): Steps<{ records: MetadataRecord[]; problem: string | null }> {
  const wanted = new Map<string, SourceAcl>();
  let problem: string | null = null;
  let lacksDeny = false;
  for (const acl of source.acls) {
    yield;
    if (!isCopiedAcl(acl) || opensTopic(acl, source.isLocalTopic)) continue;
    const unsupported = unsupportedAclProblem(acl);
    if (unsupported === null) wanted.set(identityOf(acl), acl);
    else lacksDeny ||= isDeny(acl);
    problem ??= unsupported;
  }
  const [addDeny, addAllow, removeAllow, removeDeny]: MetadataRecord[][] = [[], [], [], []];
  const existing = new Set<string>();
  for (const acl of image.acls.values()) {
    yield;
    const identity = identityOf(acl);
    existing.add(identity);
    if (wanted.has(identity) || acl.id !== copiedAclId(source.sourceClusterId, identity)) continue;
    const record = metadataRecord("RemoveAccessControlEntryRecord", 0, { id: acl.id });
    (isDeny(acl) ? removeDeny : removeAllow).push(record);
  }
  // A topic that exists only here retains the ACLs that were copied before its creation, but gets no further ALLOW.
  const isUnmirrored = (name: string): boolean =>
    image.topicsByName.has(name) && revisionOf(image, name) === null;
  for (const [identity, acl] of wanted) {
    yield;
    if (existing.has(identity) || opensTopic(acl, isUnmirrored)) continue;
    const id = copiedAclId(source.sourceClusterId, identity);
    const record = metadataRecord("AccessControlEntryRecord", 0, { ...acl, id });
    (isDeny(acl) ? addDeny : addAllow).push(record);
  }
  // While a DENY cannot be copied, access may only be narrowed.
  const ordered = lacksDeny ? [addDeny, removeAllow] : [addDeny, addAllow, removeAllow, removeDeny];
  return { records: ordered.flat(), problem };
}
