/** The users as which this node authenticates to other nodes with a password. */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { quorumVoters } from "../../config/quorum_voters.ts";
import { hasSasl } from "../../config/security/protocols.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import type { PeerKind } from "../../peers/peer_health.ts";
import { jaasModule } from "../../security/sasl/jaas_modules.ts";
import { peerListeners } from "../network/listeners.ts";
import { MECHANISM_KEYS } from "./peer_security.ts";

export interface NodeUser {
  readonly listener: string;
  readonly name: string;
  readonly mechanism: string;
  readonly password: string;
  /** Whether its own JAAS entry accepts it as a PLAIN user. */
  readonly isListed: boolean;
}

/** Until all nodes accept `next`, this node accepts both credentials and falls back to `old` (ADR 18). */
export interface UserChange {
  readonly old: NodeUser;
  readonly next: NodeUser | null;
  /** The IDs of the nodes that have accepted only `old`. */
  readonly rejectedBy: Set<number>;
}

const isSame = (a?: NodeUser | null, b?: NodeUser | null) =>
  JSON.stringify(a) === JSON.stringify(b);

export class NodeUsers {
  /** For the inter-broker listener. */
  brokers: NodeUser | null = null;
  /** For the controller listener. */
  controllers: NodeUser | null = null;
  readonly changes = new Map<PeerKind, UserChange>();

  constructor(
    private readonly config: BrokerConfig,
    private readonly files: FileSystem,
    private readonly image: () => MetadataImage,
  ) {
    this.reconfigure();
  }

  reconfigure(): void {
    for (const kind of ["brokers", "controllers"] as const) {
      try {
        const old = this[kind];
        const next = this.read(kind);
        if (old === null || isSame(old, next) || !this.hasOtherNodes()) this.adopt(kind, next);
        else if (!isSame(this.changes.get(kind)?.next, next)) {
          this.changes.set(kind, { old, next, rejectedBy: new Set() });
        }
      } catch (error) {
        // `PeerSecurity` reports the error, and keeps using the previous credential too.
        if (!(error instanceof ConfigError)) throw error;
      }
    }
  }

  adopt(kind: PeerKind, user: NodeUser | null): void {
    this[kind] = user;
    this.changes.delete(kind);
  }

  /** The PLAIN user that the listener must accept, even if its JAAS entry no longer does. */
  retainedOn(listener: string): NodeUser | undefined {
    return this.changes.values().find(({ old }) => old.listener === listener && old.isListed)?.old;
  }

  private read(kind: PeerKind): NodeUser | null {
    const { config, files } = this;
    const listener = peerListeners(config)[kind];
    const mechanism = config.string(MECHANISM_KEYS[kind]);
    const hasPassword = mechanism === "PLAIN" || mechanism.startsWith("SCRAM");
    if (listener === null || !hasSasl(listener.securityProtocol) || !hasPassword) return null;
    const mechanismConfig = ListenerConfig.of(config, listener.name).forMechanism(mechanism);
    const options = jaasModule(mechanismConfig, mechanism, files)?.options;
    const name = options?.get("username");
    const password = options?.get("password") ?? "";
    const isListed = mechanism === "PLAIN" && options?.get(`user_${name}`) === password &&
      password.trim() !== "";
    if (name === undefined) return null;
    return { listener: listener.name.toUpperCase(), name, mechanism, password, isListed };
  }

  /** False on a single node, whose JAAS entry often names the administrator although no node uses it. */
  isUsedBetweenNodes(user: string): boolean {
    const pending = this.changes.values().map(({ next }) => next);
    const users = [this.brokers, this.controllers, ...pending];
    return users.some((each) => each?.name === user) && this.hasOtherNodes();
  }

  private hasOtherNodes(): boolean {
    const { config } = this;
    const { brokers, controllers } = this.image();
    return config.list("process.roles").length === 1 || quorumVoters(config).length > 1 ||
      config.list("controller.quorum.bootstrap.servers").length > 1 ||
      brokers.size > 1 || controllers.size > 1;
  }
}
