/** The users as which this node authenticates to other nodes with a password. */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { quorumVoters } from "../../config/quorum_voters.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import { jaasModule } from "../../security/sasl/jaas_modules.ts";
import { hasSasl, peerListeners } from "../network/listeners.ts";

export interface NodeUser {
  readonly name: string;
  readonly mechanism: string;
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
        this[kind] = this.read(kind);
      } catch (error) {
        // `PeerSecurity` reports the error, and keeps using the previous credential too.
        if (!(error instanceof ConfigError)) throw error;
      }
    }
  }

  private read(kind: keyof typeof MECHANISM_KEYS): NodeUser | null {
    const { config, files } = this;
    const listener = peerListeners(config)[kind];
    const mechanism = config.string(MECHANISM_KEYS[kind]);
    const hasPassword = mechanism === "PLAIN" || mechanism.startsWith("SCRAM");
    if (listener === null || !hasSasl(listener.securityProtocol) || !hasPassword) return null;
    const mechanismConfig = ListenerConfig.of(config, listener.name).forMechanism(mechanism);
    const name = jaasModule(mechanismConfig, mechanism, files)?.options.get("username");
    return name === undefined ? null : { name, mechanism };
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
