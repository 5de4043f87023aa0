/** The users as which this node authenticates to other nodes with a password. */
import { scramKey } from "../../cluster/image/access.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { quorumVoters } from "../../config/quorum_voters.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import { jaasModule } from "../../security/sasl/jaas_modules.ts";
import { saltPasswordSync, SCRAM_MECHANISMS, serverKeyOf } from "../../security/sasl/scram_keys.ts";
import { hasSasl, peerListeners } from "../network/listeners.ts";

export interface NodeUser {
  readonly name: string;
  readonly mechanism: string;
  readonly password: string;
  /** Whether its own JAAS entry accepts it as a PLAIN user. Other nodes are assumed to have the same. */
  readonly isListed: boolean;
}

const MECHANISM_KEYS = {
  brokers: "sasl.mechanism.inter.broker.protocol",
  controllers: "sasl.mechanism.controller.protocol",
} as const;

export class NodeUsers {
  /** For the inter-broker listener. */
  brokers: NodeUser | null = null;
  /** For the controller listener. */
  controllers: NodeUser | null = null;
  /** By listener, the user that stays in use because the new JAAS entry would lock the nodes out. */
  readonly retained = new Map<string, NodeUser>();

  constructor(
    private readonly config: BrokerConfig,
    private readonly files: FileSystem,
    private readonly image: () => MetadataImage,
  ) {
    this.reconfigure();
  }

  reconfigure(): void {
    this.retained.clear();
    for (const kind of ["brokers", "controllers"] as const) {
      try {
        const [previous, next] = [this[kind], this.read(kind)];
        if (JSON.stringify(previous) === JSON.stringify(next)) continue;
        const hasListener = this.config.list("process.roles").some((role) => kind.startsWith(role));
        const locksOut = hasListener && this.isAccepted(previous) && !this.isAccepted(next);
        if (locksOut && this.hasOtherNodes()) {
          this.retained.set(peerListeners(this.config)[kind]!.name.toUpperCase(), previous!);
        } else this[kind] = next;
      } catch (error) {
        // `PeerSecurity` reports the error, and keeps using the previous credential too.
        if (!(error instanceof ConfigError)) throw error;
      }
    }
  }

  private isAccepted(user: NodeUser | null): boolean {
    const scram = SCRAM_MECHANISMS.find(({ name }) => name === user?.mechanism);
    const stored = user && scram &&
      this.image().scramCredentials.get(scramKey(scram.code, user.name));
    if (!stored) return user?.isListed ?? false;
    const salted = saltPasswordSync(scram, user.password, stored.salt, stored.iterations);
    return serverKeyOf(scram, salted).toHex() === stored.serverKey.toHex();
  }

  private read(kind: keyof typeof MECHANISM_KEYS): NodeUser | null {
    const { config, files } = this;
    const listener = peerListeners(config)[kind];
    const mechanism = config.string(MECHANISM_KEYS[kind]);
    const hasPassword = mechanism === "PLAIN" || mechanism.startsWith("SCRAM");
    if (listener === null || !hasSasl(listener.securityProtocol) || !hasPassword) return null;
    const mechanismConfig = ListenerConfig.of(config, listener.name).forMechanism(mechanism);
    const options = jaasModule(mechanismConfig, mechanism, files)?.options;
    const [name, password = ""] = [options?.get("username"), options?.get("password")];
    const isListed = mechanism === "PLAIN" && options?.get(`user_${name}`) === password &&
      password.trim() !== "";
    return name === undefined ? null : { name, mechanism, password, isListed };
  }

  /** False on a single node, whose JAAS entry often names the administrator although no node uses it. */
  isUsedBetweenNodes(user: string): boolean {
    return (user === this.brokers?.name || user === this.controllers?.name) && this.hasOtherNodes();
  }

  private hasOtherNodes(): boolean {
    const { config } = this;
    const { brokers, controllers } = this.image();
    return config.list("process.roles").length === 1 || quorumVoters(config).length > 1 ||
      config.list("controller.quorum.bootstrap.servers").length > 1 ||
      brokers.size > 1 || controllers.size > 1;
  }
}
