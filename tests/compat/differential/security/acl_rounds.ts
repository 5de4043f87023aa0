/** Replaces the cluster's ACLs between rounds of test cases. */
import { ErrorCode } from "../../../../protocol/errors.ts";
import { DescribeAcls } from "../../../../protocol/messages/29_describe_acls.ts";
import { CreateAcls } from "../../../../protocol/messages/30_create_acls.ts";
import { DeleteAcls } from "../../../../protocol/messages/31_delete_acls.ts";
import {
  AclOperation,
  PatternType,
  PermissionType,
  ResourceType,
} from "../../../../security/acl.ts";
import { type AclDraft, createAcl } from "../../../../security/testing/acls.ts";
import { until } from "../dynamic_configs.ts";
import type { Target } from "../target.ts";
import type { User } from "./setup.ts";

const ANY = {
  resourceTypeFilter: ResourceType.ANY,
  resourceNameFilter: null,
  patternTypeFilter: PatternType.ANY,
  principalFilter: null,
  hostFilter: null,
  operation: AclOperation.ANY,
  permissionType: PermissionType.ANY,
};

export class AclRounds {
  private round = 0;

  /** `admin` changes the ACLs. `user` is the principal of ACLs that do not specify one. */
  constructor(private readonly admin: Target, private readonly user: User) {}

  /** Replaces all ACLs and waits until the broker has applied the new ones. */
  async replace(drafts: readonly AclDraft[]): Promise<void> {
    await this.admin.get(DeleteAcls, 3, { filters: [ANY] });
    const mark = `round-${this.round++}`;
    const marked: AclDraft = { name: mark, user: "nobody" };
    const creations = [...drafts, marked].map((draft) => {
      const { id: _, patternType, ...acl } = createAcl("", { user: this.user, ...draft });
      return { ...acl, resourcePatternType: patternType };
    });
    const { results } = await this.admin.get(CreateAcls, 3, { creations });
    // Only Kafka stores a DENY that cannot match. The round's probes then prove that it has no effect.
    const failed = results.find(({ errorCode, errorMessage }) =>
      errorCode !== ErrorCode.NONE && !errorMessage?.startsWith("The DENY has no effect")
    );
    if (failed !== undefined) throw new Error(`failed to create an ACL: ${failed.errorMessage}`);
    await until(async () => {
      const { resources } = await this.admin.get(DescribeAcls, 3, {
        ...ANY,
        resourceNameFilter: mark,
      });
      return resources.length > 0;
    });
  }
}
