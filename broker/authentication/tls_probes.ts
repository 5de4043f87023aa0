/** Tries new TLS settings against the running nodes, whose truststores this node cannot read. */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { ServerAddress } from "../../config/parse.ts";
import { quorumVoters } from "../../config/quorum_voters.ts";
import type { Connect } from "../../lib/net/sockets.ts";
import type { TlsClientSettings } from "../../lib/tls/tls_settings.ts";
import { toAnyAddress } from "../../peers/any_address.ts";
import { ClientConnection } from "../../peers/connection.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { secureConnect } from "../../security/secure_connect.ts";
import { peerListeners } from "../network/listeners.ts";
import type { PeerEnvironment } from "./peer_security.ts";

const PROBED_PEERS_MAX = 16;
const PROBE_TIMEOUT_MS = 3000;

export interface ProbeOptions extends PeerEnvironment {
  readonly config: BrokerConfig;
  readonly connect?: Connect;
  /** Undefined until the metadata loader exists. */
  readonly image: () => MetadataImage | undefined;
}

/** The addresses at which the other nodes have the listener. */
function addressesOf(name: string, { config, image }: ProbeOptions): ServerAddress[] {
  const isOther = ({ id }: { readonly id: number }) => id !== config.number("node.id");
  const isQuorum = name === peerListeners(config).controllers?.name.toUpperCase();
  if (isQuorum && quorumVoters(config).length > 0) return quorumVoters(config).filter(isOther);
  return [...image()?.[isQuorum ? "controllers" : "brokers"].values() ?? []].filter(isOther)
    .flatMap(({ endpoints }) => endpoints.filter((endpoint) => endpoint.name === name));
}

/** Returns the error, or null. In TLS 1.3, only a request shows whether the peer accepts this node. */
async function probe(
  { host, port }: ServerAddress,
  tls: TlsClientSettings | null,
  options: ProbeOptions,
): Promise<string | null> {
  const { clock, random, connect: plain = Deno.connect } = options;
  const connect = secureConnect(toAnyAddress(plain), { tls, credentials: null }, random);
  const timeouts = { connectTimeoutMs: PROBE_TIMEOUT_MS, requestTimeoutMs: PROBE_TIMEOUT_MS };
  try {
    const peer = await ClientConnection.connect({ host, port, clock, connect, ...timeouts });
    await peer.request(ApiVersions, 0, {}).finally(() => peer.close());
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Describes a node that is reachable with `old` but not with `next`; null if there is none. */
export async function lostPeer(
  listener: string,
  old: TlsClientSettings,
  next: TlsClientSettings | null,
  options: ProbeOptions,
): Promise<string | null> {
  const addresses = addressesOf(listener, options).slice(0, PROBED_PEERS_MAX);
  const problems = await Promise.all(addresses.map(async (address) => {
    // A peer that is down, starting or stopping cannot fail, succeed and fail again.
    if (await probe(address, next, options) === null) return null;
    if (await probe(address, old, options) !== null) return null;
    const error = await probe(address, next, options);
    if (error === null) return null;
    return `only the old files can connect to ${address.host}:${address.port} (${error}); ` +
      "every node must trust both the old and the new CA until all certificates are replaced";
  }));
  return problems.find((problem) => problem !== null) ?? null;
}
