/** Client options that let a test observe, change, delay or lose requests and responses. */
import type { ClusterOptions } from "../../../client/cluster.ts";
import { ClientConnection } from "../../../peers/connection.ts";
import type { PeerConnection } from "../../../peers/peer_connections.ts";

/** `send` performs the request. */
export type Interceptor = (
  request: { readonly api: string; readonly version: number; readonly body: unknown },
  send: () => Promise<unknown>,
) => Promise<unknown>;

export function intercepted(options: ClusterOptions, intercept: Interceptor): ClusterOptions {
  return {
    ...options,
    async open(address): Promise<PeerConnection> {
      const { connect } = options;
      const connection = await ClientConnection.connect({ ...address, clientId: "test", connect });
      const request = connection.request.bind(connection);
      connection.request = (api, version, body) =>
        intercept({ api: api.name, version, body }, () => request(api, version, body)) as never;
      return connection;
    },
  };
}
