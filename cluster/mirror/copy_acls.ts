/** Builds the records that make the ACLs that the source owns match a complete listing of its ACLs. */
import type { Steps } from "../../lib/async/steps.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import {
  type Acl,
  AclOperation,
  ANY_USER,
  PatternType,
  ResourceType,
  WILDCARD,
} from "../../security/acl.ts";
import { ineffectiveDenyProblem } from "../../security/ineffective_deny.ts";
import {
  isDeny,
  isPattern,
  type SourceAcl,
  sourceAclText,
  TopicNames,
  unsupportedAclProblem,
} from "../../security/mirrored_acls.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { AclOwners } from "../image/mirror_acl_owners.ts";
import { revisionOf } from "./copy_topics.ts";

const NARROWED_MAX = 100_000;
const TOO_MANY_NARROWED =
  "the wildcard and prefixed ACLs that the source changed after a promotion " +
  'cover too many topics; use "takhin acl add" or "takhin acl remove" here, or --exclude-principals';

export interface SourceAcls {
  readonly acls: readonly SourceAcl[];
  /** The mirror topics that this poll creates. */
  readonly newTopics: readonly string[];
  /** Whether a name belongs to an unrelated local topic, to which the source must not grant access. */
  readonly isLocalTopic: (name: string) => boolean;
}

export interface AclChanges {
  /** DENY ACLs are added first and removed last, so the records can be split into batches. */
  readonly records: MetadataRecord[];
  readonly problem: string | null;
  /** The ACLs that only one cluster has, and that apply to both promoted and unpromoted topics, or their clients. */
  readonly differing: readonly string[];
}

function opensTopic(acl: SourceAcl, matches: (name: string) => boolean): boolean {
  return !isDeny(acl) && acl.resourceType === ResourceType.TOPIC &&
    acl.patternType === PatternType.LITERAL && matches(acl.resourceName);
}

/** Whether the ACL closes the source to all producers, as operators do after a promotion. */
function isFence(acl: SourceAcl): boolean {
  return isDeny(acl) && acl.principal === ANY_USER && acl.host === WILDCARD &&
    acl.operation === AclOperation.WRITE;
}

function coversName({ patternType, resourceName }: SourceAcl, name: string): boolean {
  if (patternType === PatternType.PREFIXED) return name.startsWith(resourceName);
  return resourceName === WILDCARD || resourceName === name;
}

/** Whether a request may match both ACLs. An ALLOW of another operation can imply Describe or DescribeConfigs. */
function restricts(deny: SourceAcl, allow: SourceAcl): boolean {
  const { ALL, DESCRIBE, DESCRIBE_CONFIGS } = AclOperation;
  const operations = [allow.operation, ALL, DESCRIBE, DESCRIBE_CONFIGS];
  return deny.resourceType === allow.resourceType &&
    (allow.principal === ANY_USER || [allow.principal, ANY_USER].includes(deny.principal)) &&
    (allow.operation === ALL || operations.includes(deny.operation)) &&
    (coversName(deny, allow.resourceName) || coversName(allow, deny.resourceName));
}

export class AclCopy {
  private readonly owners: AclOwners;
  private readonly unpromoted: TopicNames;
  private readonly unpromotedPrincipals: ReadonlySet<string>;
  /** Both are keyed by the copy ID. */
  private readonly existing = new Map<string, Acl>();
  private readonly wanted = new Map<string, SourceAcl>();
  private readonly differing: string[] = [];
  /** The source's group and transactional ID DENYs that are not copied, because their principals have moved. */
  private readonly withheld: SourceAcl[] = [];
  private narrowed = 0;
  private problem: string | null = null;
  private lacksDeny = false;

  constructor(
    private readonly source: SourceAcls,
    private readonly image: MetadataImage,
    private readonly superUsers: readonly string[],
  ) {
    this.owners = AclOwners.of(image, source.newTopics)!;
    this.unpromoted = new TopicNames(this.owners.ownership.following.concat(source.newTopics));
    this.unpromotedPrincipals = this.unpromoted.principalsIn(source.acls);
  }

  /** Whether an ACL that has moved also applies to an unpromoted topic, or to one of its clients. */
  private isShared(acl: SourceAcl): boolean {
    if (acl.resourceType === ResourceType.TOPIC) return this.unpromoted.isCovered(acl);
    return !this.owners.ownership.isCutOver &&
      (acl.principal === ANY_USER || this.unpromotedPrincipals.has(acl.principal));
  }

  private *readSource(): Steps<void> {
    const { owners, source } = this;
    const shared: SourceAcl[] = [];
    for (const acl of source.acls) {
      yield;
      const id = owners.copyId(acl);
      if (!owners.isInScope(acl, id) || opensTopic(acl, source.isLocalTopic)) continue;
      const hasMoved = owners.hasMoved(acl);
      // No ALLOW may wait for a DENY that this cluster's controller would reject.
      const isWithheld = hasMoved && isDeny(acl) && !this.existing.has(id) &&
        ineffectiveDenyProblem(acl, this.superUsers) === null;
      if (isWithheld && acl.resourceType !== ResourceType.TOPIC) this.withheld.push(acl);
      if (hasMoved && !this.isShared(acl)) continue;
      const unsupported = unsupportedAclProblem(acl);
      this.problem ??= unsupported;
      if (unsupported !== null) this.lacksDeny ||= isDeny(acl);
      else if (hasMoved && !this.existing.has(id)) shared.push(acl);
      else this.wanted.set(id, acl);
    }
    yield* this.narrow(shared);
  }

  /** Selects the part of each new shared ACL that neither opens a promoted topic nor denies its clients. */
  private *narrow(shared: readonly SourceAcl[]): Steps<void> {
    const { owners, wanted } = this;
    for (const acl of shared) {
      yield;
      const isTopic = acl.resourceType === ResourceType.TOPIC;
      if (isTopic || isDeny(acl)) this.differing.push(sourceAclText(acl));
      else wanted.set(owners.copyId(acl), acl);
      for (const literal of isFence(acl) ? [] : yield* this.literals(acl, this.unpromoted)) {
        yield;
        if (!owners.hasMoved(literal)) wanted.set(literal.id, literal);
      }
    }
  }

  /** Returns the ACL for each of the topics that it covers. The result is incomplete if `narrowed` exceeds its limit. */
  private *literals(acl: SourceAcl, topics: TopicNames): Steps<Acl[]> {
    const literals: Acl[] = [];
    for (const resourceName of topics.coveredBy(acl)) {
      yield;
      if (++this.narrowed > NARROWED_MAX) {
        this.problem = TOO_MANY_NARROWED;
        this.lacksDeny = true;
        break;
      }
      const literal = { ...acl, resourceName, patternType: PatternType.LITERAL };
      const id = this.owners.copyId(literal);
      if (this.owners.isInScope(literal, id)) literals.push({ ...literal, id });
    }
    return literals;
  }

  /** Replaces each revoked shared ALLOW with literal ones for the topics that the source no longer owns. */
  private *revoke(revoked: readonly Acl[], records: MetadataRecord[]): Steps<void> {
    const topics = new TopicNames(revoked.length === 0 ? [] : [...this.image.topicsByName.keys()]);
    for (const acl of revoked) {
      const literals = yield* this.literals(acl, topics);
      if (this.narrowed > NARROWED_MAX) return;
      for (const literal of literals) {
        yield;
        if (this.existing.has(literal.id) || !this.owners.hasMoved(literal)) continue;
        this.existing.set(literal.id, literal);
        records.push(metadataRecord("AccessControlEntryRecord", 0, literal));
      }
      records.push(metadataRecord("RemoveAccessControlEntryRecord", 0, { id: acl.id }));
    }
  }

  *changes(): Steps<AclChanges> {
    const { owners, image, existing, wanted, differing } = this;
    for (const acl of image.acls.values()) {
      yield;
      existing.set(owners.copyId(acl), acl);
    }
    yield* this.readSource();
    const addDeny: MetadataRecord[] = [];
    const addAllow: MetadataRecord[] = [];
    const removeAllow: MetadataRecord[] = [];
    const removeDeny: MetadataRecord[] = [];
    const revoked: Acl[] = [];
    for (const [id, acl] of existing) {
      yield;
      if (wanted.has(id) || acl.id !== id || !owners.isInScope(acl, id)) continue;
      const record = metadataRecord("RemoveAccessControlEntryRecord", 0, { id });
      if (!owners.hasMoved(acl)) (isDeny(acl) ? removeDeny : removeAllow).push(record);
      else if (!this.isShared(acl)) continue;
      else if (acl.resourceType === ResourceType.TOPIC && isPattern(acl) && !isDeny(acl)) {
        revoked.push(acl);
      } else differing.push(`${sourceAclText(acl)} (removed in the source)`);
    }
    yield* this.revoke(revoked, removeAllow);
    // A topic that exists only here retains the ACLs that were copied before its creation, but gets no further ALLOW.
    const isUnmirrored = (name: string): boolean =>
      image.topicsByName.has(name) && revisionOf(image, name) === null;
    for (const [id, acl] of wanted) {
      yield;
      if (existing.has(id) || opensTopic(acl, isUnmirrored)) continue;
      const record = metadataRecord("AccessControlEntryRecord", 0, { ...acl, id });
      if (isDeny(acl)) addDeny.push(record);
      else if (this.withheld.some((deny) => restricts(deny, acl))) {
        differing.push(sourceAclText(acl));
      } else addAllow.push(record);
    }
    // While a DENY cannot be copied, access may only be narrowed.
    const ordered = this.lacksDeny
      ? [addDeny, removeAllow]
      : [addDeny, addAllow, removeAllow, removeDeny];
    return { records: ordered.flat(), problem: this.problem, differing };
  }
}
