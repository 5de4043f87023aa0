/** Validates a node's configuration. Every way to start a node, and `config check`, calls this. */
import { BrokerConfig, brokerConfigKey, checkBrokerConfigs } from "../../config/broker_config.ts";
import { UNUSED } from "../../config/define.ts";
import { type NodeSettings, nodeSettings } from "../../config/node_settings.ts";
import { ConfigError } from "../../config/parse.ts";
import { isSecuritySetting } from "../../config/security/keys.ts";
import { checkSecuritySettings } from "../../config/security/rules.ts";
import { hasSasl, hasTls } from "../../config/security/protocols.ts";
import { interBrokerListener, type ListenerSpec, listenerSpecs } from "../network/listeners.ts";
import { endpointsOf } from "./endpoints.ts";
import { IgnoredSettings } from "./ignored_settings.ts";

export interface NodeConfig {
  readonly config: BrokerConfig;
  readonly settings: NodeSettings;
  readonly specs: readonly ListenerSpec[];
  /** The settings that have no effect and are safe to ignore. */
  readonly ignored: readonly IgnoredKey[];
}

export interface IgnoredKey {
  readonly key: string;
  readonly reason: string;
  /** False for tuning keys such as thread counts, which nearly every Kafka configuration has. */
  readonly isNotable: boolean;
}

/**
 * Reads no files. `extraListeners` are listeners that the caller adds before the node starts.
 * Throws `ConfigError`.
 */
export function checkNodeConfig(
  values: Readonly<Record<string, string>>,
  extraListeners: readonly string[] = [],
): NodeConfig {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries(values)));
  const settings = nodeSettings(config);
  const specs = listenerSpecs(config);
  requireInterBrokerProtocol(config, specs);
  const endpoints = endpointsOf(config, specs);
  for (const endpoint of endpoints) checkSecuritySettings(endpoint.config, endpoint);
  const checks = new IgnoredSettings(config, endpoints, extraListeners);
  const ignored: IgnoredKey[] = [];
  for (const key of config.staticConfigs.keys()) {
    const found = checks.check(key);
    if (found?.isUnsafe) throw new ConfigError(key, `${key}: ${found.reason}`);
    const { unused, type } = brokerConfigKey(key)!;
    if (found !== null) ignored.push({ key, reason: found.reason, isNotable: true });
    else if (unused !== undefined) {
      const isPlugin = type === "class" || unused === UNUSED.remotePlugins;
      ignored.push({ key, reason: unused, isNotable: isPlugin || isSecuritySetting(key) });
    }
  }
  return { config, settings, specs, ignored };
}

/**
 * Replication uses the protocol of its listener, which must not be weaker than the one specified. A single
 * node needs no inter-broker listener, but one of its listeners must provide that protection.
 */
function requireInterBrokerProtocol(config: BrokerConfig, specs: readonly ListenerSpec[]): void {
  const key = "security.inter.broker.protocol";
  const protocol = config.string(key).toUpperCase();
  const missing = ({ securityProtocol }: ListenerSpec): string | null => {
    if (protocol.endsWith("SSL") && !hasTls(securityProtocol)) return "TLS";
    return protocol.startsWith("SASL") && !hasSasl(securityProtocol) ? "SASL" : null;
  };
  const interBroker = specs.find(({ name }) => name === interBrokerListener(config));
  const candidates = interBroker === undefined
    ? specs.filter(({ role }) => role === "broker")
    : [interBroker];
  if (candidates.length === 0 || candidates.some((spec) => missing(spec) === null)) return;
  const [spec] = candidates;
  throw new ConfigError(
    key,
    `${key}: it is ${protocol}, but listener ${spec.name} does not use ${missing(spec)}; ` +
      "change listeners or listener.security.protocol.map, or remove the key",
  );
}
