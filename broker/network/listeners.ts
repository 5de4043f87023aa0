/**
 * Derives a node's bind and advertised addresses from `listeners`, `advertised.listeners` and
 * related configs (KIP-103, KIP-291).
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { ConfigError, listOf } from "../../config/parse.ts";
import { quorumVoters } from "../../config/quorum_voters.ts";
import { requiresLogin, SECURITY_PROTOCOLS } from "../../config/security/protocols.ts";
import type { ListenerRole } from "../../protocol/schema/schema.ts";

/** The configuration of one listener. */
export interface ListenerSpec {
  readonly name: string;
  /** Empty for all interfaces. */
  readonly host: string;
  /** 0 for an ephemeral port. */
  readonly port: number;
  readonly role: ListenerRole;
  readonly securityProtocol: number;
  /** Empty for the machine's hostname. */
  readonly advertisedHost: string;
  /** 0 for the bound port. */
  readonly advertisedPort: number;
}

interface Address {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** An IPv6 address with an optional zone. */
const IPV6 = /[0-9a-fA-F.]*:[0-9a-fA-F:.]+(?:%[A-Za-z0-9_.-]+)?/.source;

/** `NAME://host:port`. As in Kafka, the brackets around an IPv6 address are optional. */
const ADDRESS = new RegExp(
  `^([A-Za-z0-9_.-]+)://(?:\\[(${IPV6})\\]|(${IPV6})|([^[\\]:/]*)):(\\d+)$`,
);

function parseAddress(key: string, text: string): Address {
  const match = ADDRESS.exec(text);
  const port = Number(match?.[5]);
  if (match === null || port > 65535) {
    throw new ConfigError(
      key,
      `${key}: invalid listener "${text}"; expected NAME://host:port, such as ` +
        "PLAINTEXT://127.0.0.1:9092 or PLAINTEXT://[::1]:9092",
    );
  }
  return { name: match[1].toUpperCase(), host: match[2] ?? match[3] ?? match[4], port };
}

function parseAddresses(key: string, texts: readonly string[]): Address[] {
  const addresses = texts.map((text) => parseAddress(key, text));
  const names = new Set<string>();
  for (const { name } of addresses) {
    if (names.has(name)) {
      throw new ConfigError(
        key,
        `${key}: each listener must have a different name, but ${name} is used twice`,
      );
    }
    names.add(name);
  }
  return addresses;
}

/** Protocols by uppercase listener name. Throws `ConfigError`. */
export function parseProtocolMap(text: string): Map<string, string> {
  const key = "listener.security.protocol.map";
  const protocols = new Map<string, string>();
  for (const entry of listOf(text)) {
    const [name, protocol, ...rest] = entry.split(":").map((part) => part.trim());
    if (!name || SECURITY_PROTOCOLS[protocol ?? ""] === undefined || rest.length > 0) {
      const validProtocols = Object.keys(SECURITY_PROTOCOLS).join(", ");
      throw new ConfigError(
        key,
        `${key}: invalid entry "${entry}"; expected NAME:PROTOCOL, where PROTOCOL is one of ` +
          `${validProtocols}`,
      );
    }
    protocols.set(name.toUpperCase(), protocol);
  }
  return protocols;
}

/**
 * Returns the configured listeners. Throws `ConfigError` if the configs are invalid or
 * inconsistent.
 */
export function listenerSpecs(config: BrokerConfig): ListenerSpec[] {
  const bound = parseAddresses("listeners", config.list("listeners"));
  const advertisedText = config.canonicalText("advertised.listeners");
  const advertised = advertisedText === null
    ? bound
    : parseAddresses("advertised.listeners", listOf(advertisedText));
  const controllerNames = config.list("controller.listener.names").map((n) => n.toUpperCase());
  const protocols = parseProtocolMap(config.text("listener.security.protocol.map")!);
  requireDistinctPorts(bound);
  if (advertisedText !== null) requireAdvertisable(advertised, bound);
  const roles = config.list("process.roles");
  const isBroker = roles.includes("broker");
  const isController = roles.includes("controller");
  for (const name of controllerNames) {
    const key = "controller.listener.names";
    const isBound = bound.some((each) => each.name === name);
    if (isController && !isBound) {
      throw new ConfigError(key, `${key}: ${name} is not defined in listeners`);
    } else if (!isController && isBound) {
      throw new ConfigError(
        key,
        `${key}: ${name} must not be in listeners, because this node does not have the ` +
          "controller role",
      );
    }
  }
  const specs = bound.map(({ name, host, port }): ListenerSpec => {
    const role = controllerNames.includes(name) ? "controller" : "broker";
    const advertisedAddress = advertised.find((each) => each.name === name) ?? { host, port };
    const isWildcard = advertisedAddress.host === "0.0.0.0" || advertisedAddress.host === "::";
    return {
      name,
      host,
      port,
      role,
      securityProtocol: securityProtocolOf(name, role, protocols),
      advertisedHost: isWildcard ? "" : advertisedAddress.host,
      advertisedPort: advertisedAddress.port,
    };
  });
  const brokerListener = specs.find(({ role }) => role === "broker");
  if (isBroker && brokerListener === undefined) {
    throw new ConfigError(
      "listeners",
      "listeners: a broker needs at least one listener that is not in controller.listener.names",
    );
  } else if (!isBroker && brokerListener !== undefined) {
    throw new ConfigError(
      "listeners",
      `listeners: ${brokerListener.name} is a broker listener, but this node has only the ` +
        "controller role; remove it or add it to controller.listener.names",
    );
  }
  requireControllerProtocols(controllerNames, specs, protocols);
  if (isBroker) requireInterBrokerListener(config, specs);
  requireVoterAddress(config, specs);
  return specs;
}

function requireAdvertisable(advertised: readonly Address[], bound: readonly Address[]): void {
  const key = "advertised.listeners";
  for (const { name, host } of advertised) {
    if (!bound.some((each) => each.name === name)) {
      throw new ConfigError(key, `${key}: ${name} is not defined in listeners`);
    }
    if (host === "0.0.0.0" || host === "::") {
      throw new ConfigError(
        key,
        `${key}: cannot use the nonroutable meta-address ${host}; use a routable IP address or ` +
          "hostname",
      );
    }
  }
}

function requireDistinctPorts(addresses: readonly Address[]): void {
  const ports = new Set<number>();
  for (const { port } of addresses) {
    if (port !== 0 && ports.has(port)) {
      throw new ConfigError(
        "listeners",
        `listeners: each listener must have a different port, but ${port} is used twice`,
      );
    }
    ports.add(port);
  }
}

function securityProtocolOf(
  name: string,
  role: ListenerRole,
  protocols: ReadonlyMap<string, string>,
): number {
  // See `requireControllerProtocols` for when this default is safe.
  const protocol = protocols.get(name) ?? (role === "controller" ? "PLAINTEXT" : undefined);
  const key = "listener.security.protocol.map";
  if (protocol === undefined) {
    throw new ConfigError(key, `${key}: no security protocol defined for listener ${name}`);
  }
  return SECURITY_PROTOCOLS[protocol];
}

/**
 * As in Kafka, a controller listener defaults to PLAINTEXT only if no listener is secured. Otherwise
 * an omission would let unauthenticated clients create users and change configs.
 */
function requireControllerProtocols(
  controllerNames: readonly string[],
  specs: readonly ListenerSpec[],
  protocols: ReadonlyMap<string, string>,
): void {
  const unmapped = controllerNames.find((name) => !protocols.has(name));
  const isDedicated = specs.every(({ role }) => role === "controller");
  // A dedicated controller knows the brokers' listeners only from the map, where SSL:SSL may be unused.
  const [secured] = [...protocols].find(([name, protocol]) =>
    protocol !== "PLAINTEXT" &&
    (specs.some((spec) => spec.name === name) || (isDedicated && name !== protocol))
  ) ?? [];
  if (unmapped === undefined || secured === undefined) return;
  const key = "listener.security.protocol.map";
  throw new ConfigError(
    key,
    `${key}: listener ${secured} is secured, but controller listener ${unmapped} has no ` +
      `security protocol; add ${unmapped}:SASL_SSL or ${unmapped}:SSL, or ${unmapped}:PLAINTEXT ` +
      "if only trusted hosts can reach its port",
  );
}

function requireInterBrokerListener(config: BrokerConfig, specs: readonly ListenerSpec[]): void {
  const key = "inter.broker.listener.name";
  const name = config.text(key);
  if (name === null) return;
  if (specs.some((spec) => spec.name === name.toUpperCase() && spec.role === "broker")) return;
  throw new ConfigError(key, `${key}: ${name} is not a broker listener defined in listeners`);
}

/**
 * Other voters connect to the address in `controller.quorum.voters`, so this node must listen on
 * it.
 */
function requireVoterAddress(config: BrokerConfig, specs: readonly ListenerSpec[]): void {
  const voters = quorumVoters(config);
  const localVoter = voters.find(({ id }) => id === config.number("node.id"));
  if (voters.length < 2 || localVoter === undefined) return;
  const ports = specs.filter(({ role }) => role === "controller")
    .flatMap(({ port, advertisedPort }) => [port, advertisedPort]);
  if (ports.includes(localVoter.port)) return;
  const key = "controller.quorum.voters";
  throw new ConfigError(
    key,
    `${key}: this node is listed with port ${localVoter.port}, but no controller listener uses that ` +
      "port; use the same port here and in listeners (or advertised.listeners)",
  );
}

export function listenerRequiresLogin(config: BrokerConfig, spec: ListenerSpec): boolean {
  const clientAuth = ListenerConfig.of(config, spec.name).text("ssl.client.auth");
  return requiresLogin(spec.securityProtocol, clientAuth);
}

/** The properties of another node's listener that are needed to connect to it. */
export interface PeerListener {
  readonly name: string;
  readonly securityProtocol: number;
}

/**
 * Returns the listeners through which this node connects to brokers and controllers. Each is null
 * if it is not used.
 */
export function peerListeners(config: BrokerConfig) {
  const protocols = parseProtocolMap(config.text("listener.security.protocol.map")!);
  const of = (name: string | undefined, role: ListenerRole): PeerListener | null =>
    name === undefined
      ? null
      : { name, securityProtocol: securityProtocolOf(name.toUpperCase(), role, protocols) };
  const isBroker = config.list("process.roles").includes("broker");
  // A dedicated controller connects to brokers only to write to the audit topic.
  const writesAudit = config.string("takhin.audit.topic") !== "" &&
    protocols.has(interBrokerListener(config));
  return {
    brokers: isBroker || writesAudit ? of(interBrokerListener(config), "broker") : null,
    controllers: of(config.list("controller.listener.names")[0], "controller"),
  };
}

/** Returns the name of the inter-broker listener. */
export function interBrokerListener(config: BrokerConfig): string {
  const name = config.text("inter.broker.listener.name");
  return (name ?? config.text("security.inter.broker.protocol")!).toUpperCase();
}

/**
 * Returns the listener whose endpoints in-process clients see in metadata. That is the inter-broker
 * listener, which a single node need not have; it then uses its first broker listener.
 */
export function localClientListener(config: BrokerConfig, specs: readonly ListenerSpec[]): string {
  const names = specs.filter(({ role }) => role === "broker").map(({ name }) => name);
  const interBroker = interBrokerListener(config);
  return names.includes(interBroker) ? interBroker : names[0] ?? interBroker;
}
