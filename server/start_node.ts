/** A node with all that it serves: Kafka's protocol, and by HTTP what is built on it. */
import type { Broker } from "./broker.ts";
import { startBroker, type StartOptions as BrokerOptions } from "./start_broker.ts";
import type { HttpService } from "../services/host.ts";
import { CONSOLE } from "../services/console/mount.ts";
import { PROXY } from "../services/proxy/mount.ts";
import { openSchemaValidator, REGISTRY } from "../services/registry/mount.ts";

export type StartOptions = Omit<BrokerOptions, "mounts" | "openSchemaValidator">;

const MOUNTS: readonly HttpService[] = [CONSOLE, REGISTRY, PROXY];

/** Starts a node and fulfils once it serves clients. Throws as `startBroker` does. */
export function startNode(options: StartOptions = {}): Promise<Broker> {
  return startBroker({ ...options, mounts: MOUNTS, openSchemaValidator });
}
