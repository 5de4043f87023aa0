/** Limits the size of the registry. Only growth is rejected, so a larger `_schemas` topic still loads. */
import { notPermitted } from "./errors.ts";
import type { Change } from "./records.ts";
import type { RegistryState } from "./state.ts";

export const REGISTRY_LIMIT_KEY = "takhin.registry.state.max.bytes";

/** Throws `RegistryError` if the changes would grow the state beyond `bytesMax`. */
export function requireCapacity(
  changes: readonly Change[],
  state: RegistryState,
  bytesMax: number,
): void {
  const growth = changes.reduce((sum, change) => sum + state.growthOf(change), 0);
  if (growth <= 0 || state.bytes + growth <= bytesMax) return;
  throw notPermitted(
    `The registry would take ${state.bytes + growth} bytes; the limit is ${bytesMax}. ` +
      `Permanently delete unused subjects, or raise ${REGISTRY_LIMIT_KEY}.`,
  );
}
