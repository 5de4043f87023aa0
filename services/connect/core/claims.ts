/** Keeps two connectors from using a resource that has one position, such as a replication slot. */
import { type Claimant, claimOf, rivalsOf } from "../../../connect/store/claims.ts";
import type { Connectors } from "../../../connect/store/connector.ts";
import { hasPermission } from "./authorization.ts";
import type { ConnectContext } from "./context.ts";

/** Returns the config error if the resource belongs to another connector, in whatever state. */
export function findClaimConflict(
  context: ConnectContext,
  all: Connectors,
  claimant: Claimant,
): { readonly key: string; readonly message: string } | null {
  const claim = claimOf(claimant);
  const current = all.get(claimant.name);
  // An earlier release accepted conflicts, and the rightful owner must remain configurable.
  if (claim === null || (current && claimOf(current)?.id === claim.id)) return null;
  const [owner] = rivalsOf(all, claimant);
  if (owner === undefined) return null;
  const isVisible = hasPermission(context, "Describe", owner);
  const message = `${claim.description} belongs to ` +
    `${isVisible ? `connector ${owner}` : "another connector"}, which would lose changes. ` +
    `Set ${claim.key} to an unused name, or delete that connector.`;
  return { key: claim.key, message };
}
