/**
 * Passes secrets to the nodes of `start --nodes` in their environment. Their configuration files are in
 * the data directory, which must not hold passwords or the keys that encrypt it.
 */
import { brokerConfigKey } from "../../config/broker_config.ts";
import type { Configs } from "../../server/local_cluster/node_configs.ts";

export interface SplitConfigs {
  /** Safe to write to a file: each secret is replaced by references to environment variables. */
  readonly configs: Configs;
  readonly environment: Readonly<Record<string, string>>;
}

const PROVIDER = "secret";

/** Linux limits an environment variable to 128 KiB, and a character takes up to four bytes. */
const CHUNK = /[^]{1,30000}/gu;

export function splitSecrets(all: Configs): SplitConfigs {
  const environment: Record<string, string> = {};
  let count = 0;
  const reference = (chunk: string): string => {
    const name = `NODE_SECRET_${++count}`;
    environment[name] = chunk;
    return `\${${PROVIDER}:${name}}`;
  };
  const entries = Object.entries(all).map(([key, value]) => {
    const isSecret = brokerConfigKey(key)?.type === "password";
    return [key, isSecret ? value.replace(CHUNK, reference) : value];
  });
  const configs = {
    ...Object.fromEntries(entries),
    // References to the operator's providers are already resolved.
    "config.providers": PROVIDER,
    [`config.providers.${PROVIDER}.class`]:
      "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
  };
  return { configs, environment };
}
