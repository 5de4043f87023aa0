/** Whether the source of a backup kept anonymous clients out, which its copies must do too. */
import { AUTHORIZER_KEY } from "../../config/broker/authorizer.ts";
import { requiresLogin } from "../../config/security/protocols.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { restoreNoteRecord, restoreNotesOf, type Settings } from "./restored_settings.ts";

const SECURED_NOTE = "secured";

interface Listener {
  readonly name: string;
  readonly securityProtocol: number;
}

/** Ignores a separate inter-broker listener, which is often protected only by a private network. */
export function authenticatesClients(all: readonly Listener[], settings: Settings): boolean {
  const interBroker = settings["inter.broker.listener.name"]?.toUpperCase();
  const others = all.filter(({ name }) => name !== interBroker);
  const listeners = others.length > 0 ? others : all;
  return listeners.length > 0 && listeners.every(({ name, securityProtocol }) => {
    const clientAuth = settings[`listener.name.${name.toLowerCase()}.ssl.client.auth`] ??
      settings["ssl.client.auth"];
    return requiresLogin(securityProtocol, clientAuth);
  });
}

/** @param settings The static settings of one of the brokers, as far as they are known. */
export function isSecuredCluster({ brokers }: MetadataImage, settings: Settings): boolean {
  const listeners = [...brokers.values()].flatMap(({ endpoints }) => endpoints);
  return Boolean(settings[AUTHORIZER_KEY]) || authenticatesClients(listeners, settings);
}

export function securedSourceRecord(isSecured: boolean): MetadataRecord {
  return restoreNoteRecord(SECURED_NOTE, isSecured ? "true" : null);
}

/**
 * Whether a secured cluster was restored, and no broker has started since. A restore registers its
 * broker without endpoints.
 */
export function awaitsSecuredStart(image: MetadataImage): boolean {
  const hasStarted = image.brokers.values().some(({ endpoints }) => endpoints.length > 0);
  return !hasStarted && restoreNotesOf(image).has(SECURED_NOTE);
}
