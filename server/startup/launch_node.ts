/** Starts a complete node: the Kafka protocol and the HTTP services. */
import { guardedLog } from "../../lib/logging/guarded_log.ts";
import type { Broker } from "../broker.ts";
import { launchBroker, SILENT, type StartOptions as BrokerOptions } from "../launch_broker.ts";
import { openSchemaValidator } from "../../services/registry/mount.ts";
import type { Launcher } from "../service_process/node/launchers.ts";
import { HTTP_SERVICES } from "../service_process/services.ts";
import { watchInstallation } from "./installation.ts";

export type StartOptions = Omit<BrokerOptions, "mounts" | "openSchemaValidator" | "launchers">;

const loadLaunchers = () => import("../service_process/node/launchers.ts");

/** A worker is the fallback for a program that may not start processes. */
const LAUNCHERS: readonly Launcher[] = [
  async (logger) => (await loadLaunchers()).launchProcess(logger),
  async () => (await loadLaunchers()).launchWorker(),
];

/** Starts a node, and resolves once it serves clients. Throws the same errors as `launchBroker`. */
export function launchNode(options: StartOptions = {}): Promise<Broker> {
  // Another thread could not use the caller's clock.
  const launchers = options.clock === undefined ? LAUNCHERS : undefined;
  const logger = watchInstallation(guardedLog(options.logger ?? SILENT));
  return launchBroker({
    ...options,
    logger,
    mounts: HTTP_SERVICES,
    openSchemaValidator,
    launchers,
  });
}
