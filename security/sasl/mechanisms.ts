/** Builds the SASL mechanisms of a listener from its configuration. */
import { BROKER_CONFIGS, type BrokerConfigName } from "../../config/broker/mod.ts";
import type { ListenerConfig } from "../../config/listener_config.ts";
import { SERVER_HANDLERS } from "../../config/security/sasl_classes.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Random } from "../../lib/random.ts";
import type { SaslMechanism } from "../sasl_server_authenticator.ts";
import { jaasModule } from "./jaas_modules.ts";
import { kerberosAcceptor } from "./kerberos_acceptor.ts";
import type { ActiveValidator, ActiveValidators } from "./oauth/active_validators.ts";
import { tokenValidator, type ValidatorSources } from "./oauth/validator.ts";
import { bearerExchange } from "./oauthbearer.ts";
import { plainExchange } from "./plain.ts";
import { SCRAM_MECHANISMS } from "./scram_keys.ts";
import { scramExchange, type ScramUsers } from "./scram_server.ts";

export interface MechanismSources extends ValidatorSources {
  readonly users: ScramUsers;
  readonly random: Random;
  readonly validators: ActiveValidators;
}

interface ConfiguredMechanism extends SaslMechanism {
  /** Present for OAUTHBEARER. */
  readonly validator?: ActiveValidator;
}

/** PLAIN users are the JAAS options `user_NAME="password"`. */
function plain(
  config: ListenerConfig,
  options: ReadonlyMap<string, string>,
): Pick<SaslMechanism, "createExchange" | "warnings"> {
  const users = new Map(
    [...options].filter(([name]) => name.startsWith("user_"))
      .map(([name, password]) => [name.slice("user_".length), password]),
  );
  if (users.size === 0) {
    config.reject(
      "sasl.jaas.config",
      'PLAIN has no users; add them with: PlainLoginModule required user_NAME="password";',
    );
  }
  const warnings = [...users].filter(([, password]) => password.trim() === "")
    .map(([name]) => `a PLAIN user with a blank password cannot authenticate; set user_${name}`);
  return { createExchange: () => plainExchange(users), warnings };
}

/** Throws `ConfigError` if the handler that is set for this mechanism belongs to another one. */
function requireMatchingHandler(config: ListenerConfig, mechanism: string): void {
  const key = "sasl.server.callback.handler.class";
  const handler = config.prefixedValue(key);
  const builtIn = SERVER_HANDLERS[mechanism];
  if (!handler || builtIn.includes(handler)) return;
  config.reject(key, `${handler} is not built in for ${mechanism}; use ${builtIn.join(" or ")}`);
}

const VALIDATOR_KEYS = (Object.keys(BROKER_CONFIGS) as BrokerConfigName[])
  .filter((name) => /^sasl\.(?:oauthbearer|server\.callback)\./.test(name));

/** Everything that a token validator is built from. With a listener prefix, all of it is dynamic. */
function validatorSettings(config: ListenerConfig, options: ReadonlyMap<string, string>): string {
  return JSON.stringify([[...options], VALIDATOR_KEYS.map((name) => config.valueOf(name))]);
}

function configure(
  mechanism: string,
  config: ListenerConfig,
  sources: MechanismSources,
): Omit<ConfiguredMechanism, "sessionMsMax"> {
  const module = jaasModule(config, mechanism, sources.files);
  const options = module?.options ?? new Map<string, string>();
  requireMatchingHandler(config, mechanism);
  if (mechanism === "PLAIN") return plain(config, options);
  if (mechanism === "GSSAPI") return kerberosAcceptor(config, options, sources.files);
  if (mechanism === "OAUTHBEARER") {
    // A listener never reads the unprefixed key, so any restrictions in it would be lost.
    if (
      module === null && /OAuthBearerLoginModule[^]*=/.test(config.text("sasl.jaas.config") ?? "")
    ) {
      const key = "sasl.jaas.config";
      config.reject(
        key,
        `listeners ignore this key without a prefix; write ${config.prefixedKey(key)}`,
      );
    }
    const { check, ...rest } = tokenValidator(config, options, sources);
    const listener = config.listener!;
    return {
      ...rest,
      validator: { check, settings: validatorSettings(config, options) },
      createExchange: () => bearerExchange((token) => sources.validators.check(listener, token)),
    };
  }
  const scramMechanism = SCRAM_MECHANISMS.find(({ name }) => name === mechanism)!;
  return { createExchange: () => scramExchange(scramMechanism, sources.users, sources.random) };
}

/**
 * Returns a listener's mechanisms by name. Throws `ConfigError` if the configuration is invalid.
 * This activates the listener's token validator, so a dry run needs separate `sources`.
 */
export function saslMechanisms(
  config: ListenerConfig,
  sources: MechanismSources,
): Map<string, SaslMechanism> {
  const unprefixed = config.prefixedValue("sasl.jaas.config");
  const names = config.list("sasl.enabled.mechanisms");
  if (names.length === 0) {
    config.reject("sasl.enabled.mechanisms", "it must list at least one mechanism");
  }
  if (unprefixed !== null) {
    const prefixedKey = config.forMechanism(names[0]).prefixedKey("sasl.jaas.config");
    config.reject("sasl.jaas.config", `it must have a mechanism prefix; use ${prefixedKey}`);
  }
  const mechanisms = new Map(names.map((name): [string, ConfiguredMechanism] => {
    const mechanismConfig = config.forMechanism(name);
    const sessionMsMax = mechanismConfig.number("connections.max.reauth.ms");
    return [name, { ...configure(name, mechanismConfig, sources), sessionMsMax }];
  }));
  // This comes last, so that an invalid configuration changes nothing.
  sources.validators.set(config.listener!, mechanisms.get("OAUTHBEARER")?.validator ?? null);
  return mechanisms;
}

/** Logs the warnings of a listener's mechanisms, except those that `previous` already had. */
export function logMechanismWarnings(
  listener: string,
  mechanisms: ReadonlyMap<string, SaslMechanism>,
  logger: LogOutput,
  previous?: ReadonlyMap<string, SaslMechanism>,
): void {
  for (const [name, { warnings = [] }] of mechanisms) {
    const logged = previous?.get(name)?.warnings ?? [];
    for (const warning of warnings) {
      if (!logged.includes(warning)) logger.warn(warning, { listener });
    }
  }
}
