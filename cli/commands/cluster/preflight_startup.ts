/**
 * The config checks of `cluster preflight` that depend on whether a node starts. They run the checks
 * of startup and have no rules about values, so their advice cannot contradict it.
 */
import { endpointsOf } from "../../../broker/configs/endpoints.ts";
import { checkNodeConfig, type IgnoredKey } from "../../../broker/configs/node_config.ts";
import { listenerSpecs } from "../../../broker/network/listeners.ts";
import type { Findings } from "../../../client/mirror/check/findings.ts";
import { AUTHORIZER, AUTHORIZER_KEY } from "../../../config/broker/authorizer.ts";
import type { BrokerConfig } from "../../../config/broker_config.ts";
import { ConfigError } from "../../../config/parse.ts";
import type { Configs } from "../../../server/local_cluster/node_configs.ts";
import { checkStart } from "../../../server/start_broker.ts";
import { JAAS_FILE } from "../../config/jaas_option.ts";

export const MISSING_SETTING = "the node runs with this security setting, but the file lacks it";

/** Replaces a secret that Kafka does not report, in checks that only need to know that it is set. */
const HIDDEN_VALUE = "hidden";

/**
 * Kafka needs a JAAS entry for every mechanism. If the config lacks one, the service's environment
 * names a JAAS file, which startup will read but this command cannot see. Returns the advice, or
 * null. Throws `ConfigError`.
 */
export function unseenJaasFile(config: BrokerConfig): string | null {
  const endpoint = endpointsOf(config, listenerSpecs(config)).find((each) =>
    each.mechanism !== null && each.config.prefixedValue("sasl.jaas.config") === null &&
    each.config.text(JAAS_FILE) === null
  );
  if (endpoint === undefined) return null;
  return `listener ${endpoint.listener.toUpperCase()} has no JAAS entry for ${endpoint.mechanism}; ` +
    `set ${JAAS_FILE} to the JAAS file in the service's KAFKA_OPTS, or set ` +
    endpoint.config.prefixedKey("sasl.jaas.config");
}

/** Returns why startup rejects the key if it is added to `file`, or null. */
async function rejectionOf(
  file: Configs,
  key: string,
  value: string | null,
): Promise<string | null> {
  try {
    if (value === null) checkNodeConfig({ ...file, [key]: HIDDEN_VALUE });
    else await checkStart({ config: { ...file, [key]: value } });
    return null;
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    // The key may need another one, such as a keystore's password, which the next run reports.
    return error.key === key ? error.message : null;
  }
}

/**
 * Demands a security setting that the node runs with, unless startup would reject it. `file` must
 * pass the checks of startup, which stop at the first error. `value` is null for a secret.
 */
export async function checkMissingSetting(
  findings: Findings,
  file: Configs,
  key: string,
  value: string | null,
): Promise<void> {
  const rejection = await rejectionOf(file, key, value);
  if (rejection === null) return findings.block(key, `${MISSING_SETTING}; add it`);
  // Without any authorizer, the node would allow every request.
  if (key === AUTHORIZER_KEY) {
    return findings.block(key, `${MISSING_SETTING}; set ${key}=${AUTHORIZER}`);
  }
  findings.warn(key, `${MISSING_SETTING}, and Takhin would reject it (${rejection})`);
}

/** Returns the dynamic configs that have no effect. Blocks if a security setting is one of them. */
export function checkDynamicConfigs(
  findings: Findings,
  file: Configs,
  dynamic: ReadonlyMap<string, string>,
): readonly IgnoredKey[] {
  try {
    const { ignored } = checkNodeConfig({ ...file, ...Object.fromEntries(dynamic) });
    return ignored.filter(({ key }) => dynamic.has(key));
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    findings.block("config", `dynamic config: ${error.message}; change it with kafka-configs`);
    return [];
  }
}
