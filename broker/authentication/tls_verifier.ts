/** Determines the roles of each listener's keystore and truststore, and verifies them for those roles. */
import { ListenerConfig } from "../../config/listener_config.ts";
import { quorumVoters } from "../../config/quorum_voters.ts";
import { hasSasl, hasTls } from "../../config/security/protocols.ts";
import { decodePemCertificates } from "../../lib/tls/tls_certificate.ts";
import { defaultAuthorities } from "../../lib/tls/tls_default_cas.ts";
import type { TlsClientSettings, TlsSettings } from "../../lib/tls/tls_settings.ts";
import { trialHandshake } from "../../lib/tls/trial_handshake.ts";
import { AclOperation, CLUSTER_NAME, ResourceType } from "../../security/acl.ts";
import type { Authorizer } from "../../security/authorizer.ts";
import { userNamed } from "../../security/principal.ts";
import * as checks from "../../security/tls/certificate_checks.ts";
import { certificateWarnings, type Validity } from "../../security/tls/certificate_warnings.ts";
import { subjectOf } from "../../security/tls/subject.ts";
import { advertisedHost } from "../network/advertised_address.ts";
import { GRPC_LISTENER, HTTP_LISTENER } from "../network/https_listeners.ts";
import { peerListeners } from "../network/listeners.ts";
import { type ListenerTls, readClientAuth, readPrincipalMapper } from "./listener_tls.ts";
import type { ProbeOptions } from "./peer_probes.ts";
import { isMultiNode } from "./peer_security.ts";
import type { AnnouncedTls } from "./tls_announcement.ts";

export interface VerifierOptions extends ProbeOptions {
  readonly authorizer: Authorizer | null;
}

/** The keystore and truststore of one listener name. */
export interface Stores {
  /** Null if only other nodes have the listener. */
  readonly server: TlsSettings | null;
  /** Null if invalid. `PeerSecurity` reports that if it needs the settings. */
  readonly client: TlsClientSettings | null;
}

export const certificatesOf = ({ server, client }: Stores) =>
  (server ?? client?.identity)?.certificates;

export interface ChainExpiry extends Validity {
  /** Whether a CA expires soon, even if the leaf expires before it. */
  readonly isCaExpiring: boolean;
}

export class TlsVerifier {
  /** When each listener's chain expires. */
  readonly expiries = new Map<string, ChainExpiry>();

  constructor(
    private readonly listeners: ReadonlyMap<string, ListenerTls>,
    private readonly options: VerifierOptions,
  ) {}

  configOf(name: string, config = this.options.config): ListenerConfig {
    return ListenerConfig.of(config, this.listeners.get(name)?.source.config.listener ?? name);
  }

  /** Returns undefined unless nodes connect to each other with TLS on this listener. */
  peerListener(name: string): { readonly securityProtocol: number } | undefined {
    const { config, image } = this.options;
    const isAlone = config.list("process.roles").length > 1 && (image()?.brokers.size ?? 0) < 2;
    if (isAlone && !isMultiNode(config)) return undefined;
    return Object.values(peerListeners(config)).filter((each) => each !== null)
      .find((each) => each.name.toUpperCase() === name && hasTls(each.securityProtocol));
  }

  private chainOf(name: string, stores: Stores): checks.OwnChain | null {
    const certificates = certificatesOf(stores);
    const trusted = stores.client?.authorities ?? (this.peerListener(name) && defaultAuthorities());
    return certificates === undefined ? null : checks.parseOwnChain(certificates, trusted ?? "");
  }

  private rolesOf(name: string, { client }: Stores): checks.Roles {
    const { config } = this.options;
    const spec = this.listeners.get(name)?.spec;
    const peer = this.peerListener(name);
    const isClient = peer && readClientAuth(this.configOf(name), peer.securityProtocol) !== "none";
    const purposes: ("server" | "client")[] = spec ? ["server"] : [];
    if (isClient) purposes.push("client");
    const roles = { purposes, isInterNode: peer !== undefined, host: null };
    if (spec === undefined || client?.checksHost === false) return roles;
    // An HTTP listener on all interfaces advertises nothing, so the names that clients use are unknown.
    const isHttp = name === HTTP_LISTENER || name === GRPC_LISTENER;
    const voters = peer && spec.role === "controller" ? quorumVoters(config) : [];
    const voter = voters.find(({ id }) => id === config.number("node.id"));
    return { ...roles, host: voter?.host ?? (isHttp ? spec.advertisedHost : advertisedHost(spec)) };
  }

  /** Yields why clients reject the stores in use, now or soon, and records when they expire. */
  *warnings(name: string, stores: Stores, nowMs: number): Iterable<string> {
    try {
      const own = this.chainOf(name, stores);
      const roles = this.rolesOf(name, stores);
      if (own === null) return;
      const validity = checks.chainValidity(own);
      const ca = checks.expiringCaValidity(own, nowMs);
      this.expiries.set(name, { ...validity, isCaExpiring: ca !== undefined });
      const certificates = certificatesOf(stores)!;
      yield* certificateWarnings(certificates, roles.host ?? "", nowMs, validity);
      if (ca && ca.expiryMs > validity.expiryMs) {
        yield* certificateWarnings(certificates, "", nowMs, ca);
      }
      if (validity.expiryMs <= nowMs) return;
      const checked = { ...roles, isInterNode: roles.isInterNode && !checks.pinsPeers(own) };
      yield* checks.roleProblems(own, checked, nowMs).filter((problem) => problem !== null);
    } catch (error) {
      yield `its chain or truststore cannot be parsed: ${(error as Error).message}`;
    }
  }

  /** Returns null if the certificate's principal may send the requests of a node. */
  private principalProblem(name: string, { chain }: checks.OwnChain): string | null {
    const subject = subjectOf(chain[0].der);
    const user = readPrincipalMapper(this.configOf(name))(subject);
    if (user === null) return `no rule in ssl.principal.mapping.rules matches ${subject}`;
    const isAllowed = this.options.authorizer?.permissionsOf(userNamed(user), "")
      .permits(AclOperation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME) ?? true;
    return isAllowed
      ? null
      : `User:${user} lacks ClusterAction; keep the subject, or add it to super.users`;
  }

  /** Returns why `next` would break something that works with `old` on this node; null if it would not. */
  async regression(name: string, old: Stores, next: Stores): Promise<string | null> {
    // A chain has no expiry time if it or its truststore could not be parsed.
    const before = this.expiries.has(name) ? this.chainOf(name, old) : null;
    const after = this.chainOf(name, next);
    if (before === null || after === null) return null;
    const roles = this.rolesOf(name, next);
    const peer = this.peerListener(name);
    // Without SASL, the certificate identifies the node, so its principal must stay authorized.
    const checksPrincipal = peer && !hasSasl(peer.securityProtocol) &&
      next.server?.clientAuthorities !== null &&
      this.principalProblem(name, before) === null;
    const { clock } = this.options;
    const problem = checks.renewalProblem(before, after, roles, clock.now()) ??
      (checksPrincipal ? this.principalProblem(name, after) : null);
    if (problem !== null || !peer) return problem;
    // The files must pass a real handshake here, because other nodes switch on their announcement alone.
    const trial = async ({ client, server }: Stores) =>
      client && server && await trialHandshake(client, server, roles.host, clock);
    const error = await trial(next);
    if (error === null) return null;
    const didOldWork = await trial(old) === null;
    return didOldWork ? error : null;
  }

  /** Returns the stores of a listener between nodes, with an empty chain if there is no keystore. */
  private peerChainOf(name: string, stores: Stores): checks.OwnChain {
    return this.chainOf(name, stores) ??
      checks.parseOwnChain("", stores.client?.authorities ?? defaultAuthorities());
  }

  /** Whether the change could disconnect this node from the nodes that have not made it yet. */
  needsOtherNodes(name: string, old: Stores, next: Stores): boolean {
    if (!this.peerListener(name) || old.client === null) return false;
    const nowMs = this.options.clock.now();
    // No node accepts an expired or unparsable chain, so there is nothing to lose.
    const isBroken = certificatesOf(old) !== undefined &&
      (this.expiries.get(name)?.expiryMs ?? -Infinity) < nowMs;
    if (isBroken) return false;
    const before = this.peerChainOf(name, old);
    const after = this.peerChainOf(name, next);
    return !checks.isCompatible(before, after, this.rolesOf(name, next), nowMs);
  }

  announce(name: string, stores: Stores, isPending: boolean): AnnouncedTls {
    const isPresented = this.rolesOf(name, stores).purposes.length > 0;
    const authorities = stores.client?.authorities ?? defaultAuthorities();
    return {
      isPending,
      isServer: stores.server !== null,
      certificates: isPresented ? certificatesOf(stores) ?? "" : "",
      trusted: decodePemCertificates(authorities).map(checks.fingerprintOf),
    };
  }

  /** Returns whether another node's files work with `next`. */
  matcher(name: string, next: Stores): (peer: AnnouncedTls) => boolean {
    const own = this.peerChainOf(name, next);
    const roles = this.rolesOf(name, next);
    return (peer) => checks.trustEachOther(own, roles, peer, this.options.clock.now());
  }
}
