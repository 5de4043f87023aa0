/** Applies the security checks of startup to the dynamic configs of a running node. */
import { apiKeyNameOf } from "../config/api_keys.ts";
import { BrokerConfig, brokerConfigKey } from "../config/broker_config.ts";
import { ConfigError } from "../config/parse.ts";
import { isSecurityKey } from "../config/security/keys.ts";
import { checkSecuritySettings } from "../config/security/rules.ts";
import { silentLog } from "../lib/logging/log_output.ts";
import type { ListenerSpec } from "../broker/network/listeners.ts";
import { READ_AT_START } from "../config/startup_keys.ts";
import { NodeSecurity } from "./node_security.ts";
import type { Environment } from "./environment.ts";
import { type Endpoint, endpointsOf } from "../broker/configs/endpoints.ts";
import { IgnoredSettings } from "../broker/configs/ignored_settings.ts";

const REASONS_LOGGED_MAX = 10;

export const INEFFECTIVE_SETTINGS_MESSAGE =
  "stored security settings have no effect; delete them with kafka-configs";

/**
 * Validates proposed changes, and warns about stored settings that have no effect. Those may come from an
 * earlier version or from Kafka; they can be deleted only while the node runs, so they never stop it.
 */
export function guardDynamicSecurity(
  config: BrokerConfig,
  specs: readonly ListenerSpec[],
  environment: Environment,
): void {
  config.onValidate(async (proposed, written) => {
    const [problem] = ineffectiveKeyErrors(proposed, specs, written);
    if (problem !== undefined) throw problem;
    const error = await dryRun(proposed, specs, environment);
    if (error === null) return;
    // Invalid stored settings can be deleted one at a time.
    if (written.length > 0 || await dryRun(config, specs, environment) === null) throw error;
  });
  let previous: ReadonlyMap<string, string> = new Map();
  config.onChange(() => {
    const stored = new Map([...config.dynamicDefaults, ...config.dynamicPerBroker]);
    const changed = [...stored.keys()].filter((key) =>
      stored.get(key) !== previous.get(key) && apiKeyNameOf(key) === null && isSecurityKey(key)
    );
    previous = stored;
    if (changed.length === 0) return;
    const unsupported = firstUnsupportedSetting(config, specs);
    const problems = [
      ...ineffectiveKeyErrors(config, specs, changed),
      ...unsupported ? [unsupported] : [],
    ];
    if (problems.length === 0) return;
    environment.logger.warn(INEFFECTIVE_SETTINGS_MESSAGE, {
      count: problems.length,
      reasons: problems.slice(0, REASONS_LOGGED_MAX).map(({ message }) => message),
    });
  });
}

/** One error for each of the dynamic `keys` that the node would ignore. */
function ineffectiveKeyErrors(
  config: BrokerConfig,
  specs: readonly ListenerSpec[],
  keys: readonly string[],
): ConfigError[] {
  const endpoints = endpointsOf(config, specs);
  const ignored = new IgnoredSettings(config, endpoints);
  const reasonOf = (key: string): string | null => {
    if (brokerConfigKey(key) === undefined) return "unknown config key";
    const found = ignored.check(key);
    if (found?.isUnsafe) return found.reason;
    if (needsRestart(key, config, endpoints)) {
      return "this key is only read at startup; set it in the node's configuration and restart the " +
        "node";
    }
    // Unlike a file, a dynamic config is not shared with nodes that have other listeners.
    if (key.startsWith("listener.name.")) return found?.isStaged ? null : found?.reason ?? null;
    const usesSasl = endpoints.some(({ mechanism }) => mechanism !== null);
    return key === "sasl.jaas.config" && usesSasl ? found?.reason ?? null : null;
  };
  return keys.flatMap((key) => {
    const reason = reasonOf(key);
    return reason === null ? [] : [new ConfigError(key, `${key}: ${reason}`)];
  });
}

/** Whether a dynamic value differs from the one that a TLS listener was opened with. */
function needsRestart(key: string, config: BrokerConfig, endpoints: readonly Endpoint[]): boolean {
  const base = READ_AT_START.find((name) => key.endsWith(name));
  if (base === undefined) return false;
  const atStart = new BrokerConfig(config.staticConfigs);
  return endpoints.some(({ usesTls, listener, mechanism }) => {
    const listenerKey = `listener.name.${listener}.${base}`;
    if (!usesTls || (key !== base && key !== listenerKey)) return false;
    // SASL_SSL listeners do not inherit ssl.client.auth.
    const inherited = base === "ssl.client.auth" && mechanism !== null
      ? "none"
      : atStart.value(base);
    return config.value(key) !== (atStart.value(listenerKey) ?? inherited);
  });
}

function firstUnsupportedSetting(
  config: BrokerConfig,
  specs: readonly ListenerSpec[],
): ConfigError | null {
  try {
    for (const endpoint of endpointsOf(config, specs)) {
      checkSecuritySettings(endpoint.config, endpoint);
    }
    return null;
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return error;
  }
}

/**
 * Loads keys, certificates and SASL mechanisms as startup does. Returns the error, or null on
 * success.
 */
async function dryRun(
  config: BrokerConfig,
  specs: readonly ListenerSpec[],
  environment: Environment,
): Promise<ConfigError | null> {
  const unsupported = firstUnsupportedSetting(config, specs);
  if (unsupported !== null) return unsupported;
  // The audit log stays with the running node.
  const copy = new BrokerConfig(
    new Map([...config.staticConfigs].filter(([key]) => !key.startsWith("takhin.audit."))),
  );
  copy.setDynamic(config.dynamicDefaults, config.dynamicPerBroker);
  try {
    const logger = { ...silentLog, level: "silent" } as const;
    (await NodeSecurity.open(copy, specs, { ...environment, logger })).stop();
    return null;
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return error;
  }
}
