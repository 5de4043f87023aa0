import type { StandaloneLogOptions } from "../../storage/log/standalone_log.ts";
import { MetadataRecovery } from "../metadata/metadata_recovery.ts";

/** Equivalent to `cluster recover --apply`, but does not lock the directory. */
export async function recoverMetadata(
  environment: StandaloneLogOptions,
  dataDirectory: string,
): Promise<void> {
  const recovery = new MetadataRecovery(environment, dataDirectory);
  try {
    await recovery.apply();
  } finally {
    await recovery.close();
  }
}
