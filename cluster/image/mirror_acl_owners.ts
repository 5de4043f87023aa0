/** Decides whether an ACL belongs to the source or to this cluster, for the copy and for local requests alike. */
import { createHash } from "node:crypto";
import { joinValue } from "../../config/mirror/stored_values.ts";
import { principalSelector } from "../../config/mirror/topic_selection.ts";
import { uuidText } from "../../protocol/codec/uuid.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { type Acl, ANY_USER, ResourceType } from "../../security/acl.ts";
import {
  isCopiedAcl,
  isDeny,
  isPattern,
  type SourceAcl,
  sourceAclText,
  TopicNames,
} from "../../security/mirrored_acls.ts";
import type { MetadataImage } from "./metadata_image.ts";
import {
  type Ownership,
  ownershipOf,
  ownershipRecords,
  ownershipValueRecords,
} from "./mirror_ownership.ts";
import { cachedByConfigs, mirrorSettingsOf, ownershipConfigsOf } from "./mirror_topics.ts";

/** The copy IDs of the ACLs that were deleted or taken over here. The oldest are dropped first. */
const CLAIMED = "takhin.mirror.local.acls";
const CLAIMED_MAX = 50_000;

const claimedIn = cachedByConfigs((configs) => new Set(joinValue(CLAIMED, configs)?.split(",")));

export class AclOwners {
  private readonly promoted: TopicNames;
  private readonly retired: ReadonlySet<string>;
  private readonly sourceOwned: TopicNames;
  private readonly unpromoted: ReadonlySet<string>;
  private readonly principals: ReadonlySet<string>;
  /** Null if no ACLs are copied. */
  private readonly isSelected: ReturnType<typeof principalSelector> | null;
  private readonly claimed: ReadonlySet<string>;
  private readonly newClaims = new Set<string>();

  private constructor(
    private readonly image: MetadataImage,
    readonly ownership: Ownership,
    newTopics: readonly string[],
  ) {
    const settings = mirrorSettingsOf(image);
    const { principals, following, returned, deleted } = ownership;
    this.retired = new Set(ownership.retired);
    const promoted = ownership.promoted.filter((name) => !this.retired.has(name));
    this.sourceOwned = new TopicNames(following.concat(returned, deleted, newTopics));
    this.promoted = new TopicNames(promoted);
    this.unpromoted = new Set(following.concat(deleted));
    this.principals = new Set(promoted.length === 0 ? [] : [ANY_USER, ...principals]);
    this.isSelected = settings?.copiesAcls ? principalSelector(settings) : null;
    this.claimed = claimedIn(ownershipConfigsOf(image));
  }

  /** Returns null unless the cluster has had a mirror. */
  static of(image: MetadataImage, newTopics: readonly string[] = []): AclOwners | null {
    const ownership = ownershipOf(image);
    return ownership && new AclOwners(image, ownership, newTopics);
  }

  /** This is the stored ID of a copy, so it must never change. Another source's copies have other IDs. */
  copyId(acl: SourceAcl): string {
    const { resourceType, resourceName, patternType, principal, host } = acl;
    const entry = [principal, host, acl.operation, acl.permissionType];
    const identity = JSON.stringify([resourceType, resourceName, patternType, ...entry]);
    return uuidText(
      createHash("sha256").update(this.ownership.sourceClusterId + identity).digest(),
    );
  }

  /** Whether the settings select the ACL, and no local request has claimed it. */
  isInScope(acl: SourceAcl, copyId: string): boolean {
    return isCopiedAcl(acl) && !this.claimed.has(copyId) &&
      (this.isSelected?.(acl.principal, isDeny(acl)) ?? false);
  }

  /** Whether a promotion or the cutover has moved the ACL to this cluster. */
  hasMoved(acl: SourceAcl): boolean {
    const isTopic = acl.resourceType === ResourceType.TOPIC;
    if (isTopic && !isPattern(acl) && this.unpromoted.has(acl.resourceName)) return false;
    if (this.ownership.isCutOver || this.promoted.isCovered(acl)) return true;
    if (isTopic && !isPattern(acl) && this.retired.has(acl.resourceName)) return true;
    // This DENY also restricts the principals whose ALLOWs are still copied.
    if (isTopic && isDeny(acl) && acl.principal === ANY_USER) return false;
    // A moved client also needs its ACLs for the topics that it creates here.
    return this.principals.has(acl.principal) && !this.sourceOwned.isCovered(acl);
  }

  /** Returns why the ACL cannot be deleted here, or null. */
  deletionProblem(acl: Acl): string | null {
    if (acl.id !== this.copyId(acl) || !this.isInScope(acl, acl.id) || this.hasMoved(acl)) {
      return null;
    }
    return `Cannot delete the ACL "${
      sourceAclText(acl)
    }", because it follows the mirror's source. ` +
      'Delete it in the source cluster, or take it over with "takhin acl add" and delete it again.';
  }

  /** Ends the copy of an ACL permanently. */
  claim(acl: Acl): void {
    const id = this.copyId(acl);
    // Adding to a full list rewrites all of it, so only a copy displaces an entry.
    const isStored = id === acl.id || (isCopiedAcl(acl) && this.claimed.size < CLAIMED_MAX);
    if (isStored && !this.claimed.has(id)) this.newClaims.add(id);
  }

  /** Must be in the batch that changes the claimed ACLs. */
  claimRecords(): MetadataRecord[] {
    if (this.newClaims.size === 0) return [];
    const ids = [...this.claimed, ...this.newClaims].slice(-CLAIMED_MAX);
    return ownershipRecords(this.image, this.ownership)
      .concat(ownershipValueRecords(this.image, CLAIMED, ids.join()));
  }
}
