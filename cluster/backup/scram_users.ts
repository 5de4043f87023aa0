/** Detects a restored cluster to which no SCRAM client could authenticate. */
import { hasSasl } from "../../config/security/protocols.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import type { Settings } from "./restored_settings.ts";

function enablesScram(settings: Settings): boolean {
  return Object.entries(settings).some(([name, value]) =>
    name.endsWith("sasl.enabled.mechanisms") && /SCRAM/i.test(value)
  );
}

/**
 * Whether the old cluster, or the restoring node, accepts SCRAM.
 * @param old Null if the backup has no settings. Any SASL listener then counts.
 */
export function usesScram(image: MetadataImage, old: Settings | null, own: Settings): boolean {
  const hadSasl = image.brokers.values().some(({ endpoints }) =>
    endpoints.some(({ securityProtocol }) => hasSasl(securityProtocol))
  );
  return enablesScram(own) || (hadSasl && (old === null || enablesScram(old)));
}
