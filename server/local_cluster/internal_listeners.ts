/**
 * Authentication between the nodes of a secured cluster on one machine. The operator configures only
 * the client listeners, so the nodes get loopback listeners with a generated super user, unless the
 * configuration already specifies how they authenticate to each other.
 */
import {
  interBrokerListener,
  type ListenerSpec,
  listenerSpecs,
  parseProtocolMap,
} from "../../broker/network/listeners.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { ConfigError, listOf } from "../../config/parse.ts";
import { superUsers } from "../../config/security/super_users.ts";
import { hasSasl, hasTls } from "../../config/security/protocols.ts";
import type { Random } from "../../lib/random.ts";

export const CONTROLLER_LISTENER = "CONTROLLER";
const INTER_BROKER_LISTENER = "INTERNODE";

const PROTOCOL_MAP = "listener.security.protocol.map";

export interface NodeCredential {
  readonly username: string;
  readonly password: string;
}

export interface InternalListeners {
  /** Listeners to add to each node. */
  readonly listeners: readonly string[];
  /** Configs to set on each node; null removes one. */
  readonly overrides: Readonly<Record<string, string | null>>;
}

/** The name is random too, so that no user of a client listener has the same principal. */
export function generateNodeCredential(random: Random): NodeCredential {
  return {
    username: `takhin-node-${random.bytes(8).toHex()}`,
    password: random.bytes(32).toHex(),
  };
}

/** Whether ACLs apply to connections that do not authenticate. */
function restrictsAnonymous(config: BrokerConfig): boolean {
  return config.string("authorizer.class.name") !== "" &&
    !superUsers(config).includes("User:ANONYMOUS");
}

/** The protocol that the configuration specifies for the controller listener, if any. */
function controllerProtocol(config: BrokerConfig): string | undefined {
  return parseProtocolMap(config.string(PROTOCOL_MAP)).get(CONTROLLER_LISTENER);
}

/** Whether brokers can replicate over the inter-broker listener as it is configured. */
function canReplicate(config: BrokerConfig, specs: readonly ListenerSpec[]): boolean {
  const spec = specs.find(({ name }) => name === interBrokerListener(config));
  if (spec === undefined) return false;
  const listener = ListenerConfig.of(config, spec.name);
  if (hasSasl(spec.securityProtocol)) {
    const key = "sasl.mechanism.inter.broker.protocol";
    return config.staticConfigs.has(key) ||
      listener.list("sasl.enabled.mechanisms").includes(config.string(key));
  }
  const usesCertificates = hasTls(spec.securityProtocol) &&
    listener.text("ssl.client.auth")?.toLowerCase() !== "none";
  return usesCertificates || !restrictsAnonymous(config);
}

function requireUsableController(config: BrokerConfig): void {
  if (controllerProtocol(config) !== "PLAINTEXT" || !restrictsAnonymous(config)) return;
  if (config.boolean("allow.everyone.if.no.acl.found")) return;
  throw new ConfigError(
    PROTOCOL_MAP,
    `${PROTOCOL_MAP}: on ${CONTROLLER_LISTENER}:PLAINTEXT the nodes are User:ANONYMOUS, which the ` +
      "authorizer denies; remove that entry, and the nodes authenticate with a generated password",
  );
}

function plainConfigs(listener: string, { username, password }: NodeCredential) {
  const prefix = `listener.name.${listener.toLowerCase()}`;
  return {
    [`${prefix}.sasl.enabled.mechanisms`]: "PLAIN",
    [`${prefix}.plain.sasl.jaas.config`]:
      "org.apache.kafka.common.security.plain.PlainLoginModule required " +
      `username="${username}" password="${password}" user_${username}="${password}";`,
  };
}

/** `config` is the configuration common to all nodes. Throws `ConfigError`. */
export function internalListeners(
  config: BrokerConfig,
  credential: NodeCredential,
): InternalListeners {
  requireUsableController(config);
  const specs = listenerSpecs(config);
  const isSecured = restrictsAnonymous(config) ||
    specs.some(({ securityProtocol }) => hasSasl(securityProtocol) || hasTls(securityProtocol));
  const securesController = isSecured && controllerProtocol(config) === undefined;
  const addsInterBroker = isSecured && !canReplicate(config, specs);
  const generated = [
    ...securesController ? [CONTROLLER_LISTENER] : [],
    ...addsInterBroker ? [INTER_BROKER_LISTENER] : [],
  ];
  if (generated.length === 0) return { listeners: [], overrides: {} };

  const protocols = generated.map((name) => `${name}:SASL_PLAINTEXT`);
  const overrides: Record<string, string | null> = {
    [PROTOCOL_MAP]: [...listOf(config.string(PROTOCOL_MAP)), ...protocols].join(","),
  };
  for (const name of generated) Object.assign(overrides, plainConfigs(name, credential));
  if (config.string("authorizer.class.name") !== "") {
    overrides["super.users"] = [...superUsers(config), `User:${credential.username}`].join(";");
  }
  if (securesController) overrides["sasl.mechanism.controller.protocol"] = "PLAIN";
  if (!addsInterBroker) return { listeners: [], overrides };
  overrides["inter.broker.listener.name"] = INTER_BROKER_LISTENER;
  overrides["security.inter.broker.protocol"] = null;
  overrides["sasl.mechanism.inter.broker.protocol"] = "PLAIN";
  // Brokers learn each other's ports from the cluster metadata, so any free port will do.
  return { listeners: [`${INTER_BROKER_LISTENER}://127.0.0.1:0`], overrides };
}

/** Keys that specify how nodes connect to each other. */
const INTERNAL_KEY = /inter\.broker\.|^sasl\.mechanism\.controller\.|^listener\.name\.controller\./;

/** Returns the operator's keys that are overridden because of a generated listener. */
export function replacedSettings(
  common: Readonly<Record<string, string>>,
  node: Readonly<Record<string, string>>,
): string[] {
  return Object.keys(common).filter((key) => INTERNAL_KEY.test(key) && node[key] !== common[key]);
}
