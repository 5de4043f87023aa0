/** Enforces the security rules that keys declare (`ifIgnored` in `define.ts`). */
import { BROKER_CONFIGS, type BrokerConfigName } from "../broker/mod.ts";
import type { KeyScope } from "../define.ts";
import type { ListenerConfig } from "../listener_config.ts";

/** TLS keys apply only to connections with TLS, and SASL keys only to those with SASL. */
export function appliesTo(name: string, { usesTls, mechanism }: KeyScope): boolean {
  if (name.startsWith("ssl.")) return usesTls;
  const isSasl = name.startsWith("sasl.") || name === "java.security.auth.login.config";
  return !isSasl || mechanism !== null;
}

/** Throws `ConfigError` if Takhin would have to ignore a security setting that applies in `scope`. */
export function checkSecuritySettings(config: ListenerConfig, scope: KeyScope): void {
  for (const name of Object.keys(BROKER_CONFIGS) as BrokerConfigName[]) {
    const { ifIgnored: rule, default: defaultValue } = BROKER_CONFIGS[name];
    if (typeof rule !== "function" || !appliesTo(name, scope)) continue;
    const value = config.valueOf(name);
    if (value === null || value === "" || value === defaultValue) continue;
    const problem = rule(value, scope);
    if (problem !== null) config.reject(name, problem);
  }
}
