/** Starts a complete node: the Kafka protocol and the HTTP services. */
import type { Broker } from "./broker.ts";
import { startBroker, type StartOptions as BrokerOptions } from "./start_broker.ts";
import type { HttpService } from "../services/host.ts";
import { CONSOLE } from "../services/console/mount.ts";
import { PROXY } from "../services/proxy/mount.ts";
import { openSchemaValidator, REGISTRY } from "../services/registry/mount.ts";

export type StartOptions = Omit<BrokerOptions, "mounts" | "openSchemaValidator">;

const HTTP_SERVICES: readonly HttpService[] = [CONSOLE, REGISTRY, PROXY];

/** Starts a node, and resolves once it serves clients. Throws the same errors as `startBroker`. */
export function startNode(options: StartOptions = {}): Promise<Broker> {
  return startBroker({ ...options, mounts: HTTP_SERVICES, openSchemaValidator });
}
