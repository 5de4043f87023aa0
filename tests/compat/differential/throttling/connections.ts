/** Connection creation rate limits (KIP-612), per IP address and per broker. */
import { ClientConnection, ConnectionError } from "../../../../peers/connection.ts";
import { ApiVersions } from "../../../../protocol/messages/18_api_versions.ts";
import {
  IncrementalAlterConfigs,
} from "../../../../protocol/messages/44_incremental_alter_configs.ts";
import { ALL_NODES, sourcesOf, until } from "../dynamic_configs.ts";
import type { ThrottledClients } from "./throttled_clients.ts";

/** Number of concurrent connections. Ten windows at one connection per second allow ten. */
const CONNECTIONS = 15;
/**
 * The quota window, which is the longest that a connection is delayed. These tests reach that
 * limit.
 */
const WINDOW_MS = 1_000;
/** Tolerance for broker timers and network latency. */
const SLACK_MS = 200;

const BROKER = 4;
const CREATION_RATE = "max.connection.creation.rate";
const DYNAMIC_DEFAULT_BROKER_CONFIG = 3;
const SET = 0;
const DELETE = 1;

/** Connects and sends one request. Returns whether it was served, and the elapsed time. */
async function connectOnce(clients: ThrottledClients): Promise<{ served: boolean; ms: number }> {
  const startMs = performance.now();
  const { host, port } = clients.target;
  const connection = await ClientConnection.connect({ host, port, clientId: "many" });
  try {
    await connection.request(ApiVersions, 0, {});
    return { served: true, ms: performance.now() - startMs };
  } catch (error) {
    if (!(error instanceof ConnectionError)) throw error;
    return { served: false, ms: performance.now() - startMs };
  } finally {
    connection.close();
  }
}

async function testAddress(clients: ThrottledClients): Promise<void> {
  const { target } = clients;
  await clients.setQuotas([[[["ip", target.host]], "connection_creation_rate", 1]]);
  const outcomes = await Promise.all(
    Array.from({ length: CONNECTIONS }, () => connectOnce(clients)),
  );
  const rejected = outcomes.filter(({ served }) => !served);
  await target.save("connections from one address", `${CONNECTIONS} concurrent connections`, {
    served: outcomes.length - rejected.length,
    rejected: rejected.length,
    rejectedAfterDelay: rejected.filter(({ ms }) => ms >= WINDOW_MS - SLACK_MS).length,
  });
  await clients.removeQuotas([[[["ip", target.host]], "connection_creation_rate"]]);
}

async function alterRate(clients: ThrottledClients, value: string | null): Promise<void> {
  const { target } = clients;
  await target.get(IncrementalAlterConfigs, 1, {
    resources: [{
      resourceType: BROKER,
      resourceName: ALL_NODES,
      configs: [{
        name: CREATION_RATE,
        configOperation: value === null ? DELETE : SET,
        value,
      }],
    }],
  });
  await until(async () => {
    const [source] = await sourcesOf(target, CREATION_RATE);
    return (source === DYNAMIC_DEFAULT_BROKER_CONFIG) === (value !== null);
  });
}

/** The connections from the previous test count toward the rate. */
async function testNode(clients: ThrottledClients): Promise<void> {
  await alterRate(clients, "1");
  const { served, ms } = await connectOnce(clients);
  await alterRate(clients, null);
  await clients.target.save("connection over the broker's creation rate", CREATION_RATE, {
    served,
    delayed: ms >= WINDOW_MS - SLACK_MS,
  });
}

export async function testConnections(clients: ThrottledClients): Promise<void> {
  await testAddress(clients);
  await testNode(clients);
}
