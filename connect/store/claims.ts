/** Finds the connectors that claim the same external resource. It loads no plugin. */
import { shellWord } from "../../lib/text/printable.ts";
import { TaskProblemError } from "../data/task_problem.ts";
import { Catalog } from "../plugins/catalog.ts";
import type { ResourceClaim } from "../plugins/plugin.ts";
import type { Connectors, StoredConnector } from "./connector.ts";
import type { OffsetPartition } from "./offset_records.ts";

export type Claimant = Pick<StoredConnector, "name" | "config" | "claimIds">;

const catalog = new Catalog();

export function claimOf({ config }: Claimant): ResourceClaim | null {
  return catalog.find("connector", config["connector.class"]?.trim())?.claim?.(config) ?? null;
}

/** An earlier release stores no IDs, and retains the old ones if it changes the config. */
function idsOf(connector: Claimant): readonly string[] {
  const claim = claimOf(connector);
  if (claim === null) return [];
  return connector.claimIds?.[0] === claim.id ? connector.claimIds : [claim.id];
}

/** Returns the names of the other connectors, in whatever state, that claim the same resource. */
export function rivalsOf(all: Connectors, claimant: Claimant): string[] {
  const ids = idsOf(claimant);
  if (ids.length === 0) return [];
  return [...all.values()]
    .filter((other) => other.name !== claimant.name && idsOf(other).some((id) => ids.includes(id)))
    .map(({ name }) => name);
}

/** An earlier release accepted conflicting configs. The resource then belongs to the connector that has offsets. */
export async function requireClaim(
  all: Connectors,
  connector: StoredConnector,
  readOffsets: () => Promise<OffsetPartition>,
): Promise<void> {
  const rivals = rivalsOf(all, connector);
  if (rivals.length === 0) return;
  const stored = await readOffsets();
  const hasOffsets = (name: string): boolean => stored.positions(name).length > 0;
  if (hasOffsets(connector.name) || !rivals.some(hasOffsets)) return;
  const { description, key } = claimOf(connector)!;
  const setting = `${key}=takhin_${connector.id.slice(0, 8)}`;
  throw new TaskProblemError({
    code: "resource_in_use",
    table: null,
    cause: `${description} belongs to another connector, which would lose changes.`,
    remedy: `Run \`takhin connector alter ${shellWord(connector.name)} --set ${setting}\`.`,
  });
}
