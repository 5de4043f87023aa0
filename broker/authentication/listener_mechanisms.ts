/** The current SASL mechanisms of each listener, and which of them also apply to HTTP. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { PRINCIPAL_CLAIM_KEY, ROLES_CLAIM_KEY } from "../../config/security/token_roles.ts";
import { hasSasl } from "../../config/security/protocols.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { LazyModule } from "../../lib/os/lazy_module.ts";
import type { HttpMechanisms } from "../../security/direct_authenticator.ts";
import type { ReloadFailures } from "../../security/reload_failures.ts";
import type { SaslMechanism } from "../../security/sasl_server_authenticator.ts";
import type { MechanismSources } from "../../security/sasl/mechanisms.ts";
import { jaasModule } from "../../security/sasl/jaas_modules.ts";
import { PlainUsers } from "../../security/sasl/plain.ts";
import { interBrokerListener, type ListenerSpec } from "../network/listeners.ts";
import type { NodeUser, NodeUsers } from "./node_users.ts";

/** It must be loaded before a listener with SASL is configured. */
export const saslModule = new LazyModule(() => import("../../security/sasl/mechanisms.ts"));

type Mechanisms = ReadonlyMap<string, SaslMechanism>;

const USER_OPTION = "user_";

class SaslListener {
  readonly plainUsers = new PlainUsers();
  private configured: Mechanisms = new Map();
  private hasOAuthEntryInFile = false;
  /**
   * These reflect later config changes, so a connection that is already open cannot use an old
   * password.
   */
  mechanisms: Mechanisms = new Map();

  constructor(readonly spec: ListenerSpec, private readonly sources: MechanismSources) {}

  /** Throws `ConfigError`. */
  configure(brokerConfig: BrokerConfig, retained?: NodeUser): void {
    const config = ListenerConfig.of(brokerConfig, this.spec.name);
    const enabled = config.list("sasl.enabled.mechanisms");
    // This comes first: neither an empty user list nor an error elsewhere may keep a removed user valid.
    const plain = enabled.includes("PLAIN")
      ? jaasModule(config.forMechanism("PLAIN"), "PLAIN", this.sources.files)
      : null;
    if (plain !== null) this.plainUsers.update(parseUserPasswords(plain.options), retained);
    // The entry is optional, so an emptied file would silently lift its restrictions.
    const oauth = enabled.includes("OAUTHBEARER") &&
      jaasModule(config.forMechanism("OAUTHBEARER"), "OAUTHBEARER", this.sources.files);
    if (oauth === null && this.hasOAuthEntryInFile) {
      config.reject("java.security.auth.login.config", "restore its OAuthBearerLoginModule entry");
    }
    if (oauth !== false) this.withdrawUnsignedTokens(config.forMechanism("OAUTHBEARER"));
    this.configured = saslModule.get().saslMechanisms(config, this.sources);
    this.hasOAuthEntryInFile = Boolean(oauth) &&
      config.forMechanism("OAUTHBEARER").prefixedValue("sasl.jaas.config") === null;
    if (!this.configured.has("PLAIN")) this.plainUsers.update(new Map());
    this.mechanisms = new Map(
      Array.from(this.configured, ([name, mechanism]) => [name, this.current(name, mechanism)]),
    );
  }

  /** Once there is a JWKS, unsigned tokens must be rejected, even if its settings are invalid. */
  private withdrawUnsignedTokens(config: ListenerConfig): void {
    const isSigned = this.configured.get("OAUTHBEARER")?.jwks !== undefined;
    if (isSigned || config.text("sasl.oauthbearer.jwks.endpoint.url") === null) return;
    this.mechanisms = new Map([...this.mechanisms].filter(([name]) => name !== "OAUTHBEARER"));
  }

  private current(name: string, mechanism: SaslMechanism): SaslMechanism {
    const createExchange = name === "PLAIN"
      ? () => this.plainUsers.exchange()
      : () => (this.configured.get(name) ?? mechanism).createExchange();
    return { ...mechanism, createExchange };
  }
}

function parseUserPasswords(options: ReadonlyMap<string, string>): Map<string, string> {
  const users = [...options].filter(([name]) => name.startsWith(USER_OPTION));
  return new Map(users.map(([name, password]) => [name.slice(USER_OPTION.length), password]));
}

export class ListenerMechanisms implements HttpMechanisms {
  private readonly listeners: readonly SaslListener[];
  /** The inter-broker listener, if it uses SASL and clients have another listener. */
  private readonly internal: SaslListener | undefined;
  private readonly external: readonly SaslListener[];

  /** Throws `ConfigError`. */
  constructor(
    private readonly config: BrokerConfig,
    specs: readonly ListenerSpec[],
    sources: MechanismSources,
    private readonly nodeUsers: NodeUsers,
    private readonly failures: ReloadFailures,
  ) {
    this.listeners = specs.filter(({ securityProtocol }) => hasSasl(securityProtocol))
      .map((spec) => new SaslListener(spec, sources));
    for (const listener of this.listeners) {
      listener.configure(config);
      const failure = () => listener.mechanisms.get("OAUTHBEARER")?.jwks?.failure;
      failures.watched.set(`the JWKS of listener ${listener.spec.name}`, failure);
    }
    const brokerListeners = this.listeners.filter(({ spec }) => spec.role === "broker");
    this.internal = specs.filter(({ role }) => role === "broker").length > 1
      ? brokerListeners.find(({ spec }) => spec.name === interBrokerListener(config))
      : undefined;
    this.external = brokerListeners.filter((listener) => listener !== this.internal);
    // A dedicated controller accepts no tokens, and may share its settings with the brokers.
    if (specs.some(({ role }) => role === "broker")) this.requireOAuthForHttpClaims();
  }

  /** Throws `ConfigError` if a claim is configured that would never be read. */
  private requireOAuthForHttpClaims(): void {
    if (this.forHttp(null).some((mechanisms) => mechanisms.has("OAUTHBEARER"))) return;
    for (const key of [ROLES_CLAIM_KEY, PRINCIPAL_CLAIM_KEY] as const) {
      if (this.config.text(key) === null) continue;
      const problem = "requires a client listener with OAUTHBEARER in sasl.enabled.mechanisms";
      throw new ConfigError(key, `${key}: ${problem}`);
    }
  }

  /** Undefined if the listener does not use SASL. */
  of(listener: string): Mechanisms | undefined {
    return this.listeners.find(({ spec }) => spec.name === listener)?.mechanisms;
  }

  /**
   * Whether `user` is the user that nodes authenticate as, or is configured only on the
   * inter-broker listener.
   */
  isInternalUser(user: string): boolean {
    const { internal, external, nodeUsers } = this;
    if (nodeUsers.isUsedBetweenNodes(user)) return true;
    if (internal === undefined || external.some(({ plainUsers }) => plainUsers.has(user))) {
      return false;
    }
    return user === nodeUsers.brokers?.name ||
      (external.length > 0 && internal.plainUsers.has(user));
  }

  /**
   * The mechanisms by which `user` may authenticate over HTTP. The inter-broker listener applies only if no
   * other listener uses SASL, and never to the brokers' own user.
   */
  forHttp(user: string | null): Mechanisms[] {
    const { internal, external } = this;
    if (user !== null && this.nodeUsers.isUsedBetweenNodes(user)) return [];
    if (external.length > 0) return external.map(({ mechanisms }) => mechanisms);
    if (internal === undefined || (user !== null && this.isInternalUser(user))) return [];
    return [internal.mechanisms];
  }

  hasPlainUser(user: string): boolean {
    return this.listeners.some(({ plainUsers }) => plainUsers.has(user));
  }

  plainPasswordsOf(user: string): string[] {
    return this.listeners.flatMap(({ plainUsers }) => plainUsers.passwordOf(user) ?? []);
  }

  /** Loads what the mechanisms need before the first client connects. Throws `ConfigError`. */
  async prepare(logger: LogOutput): Promise<void> {
    for (const { spec, mechanisms } of this.listeners) {
      for (const { prepare } of mechanisms.values()) await prepare?.();
      saslModule.get().logMechanismWarnings(spec.name, mechanisms, logger);
    }
  }

  /** Applies changed configs, JAAS files and keytabs, and refreshes the JWKS. */
  reconfigure(logger: LogOutput): void {
    for (const listener of this.listeners) {
      const credential = `the SASL credentials of listener ${listener.spec.name}`;
      // An idle node also needs recent keys when an outage starts.
      listener.mechanisms.get("OAUTHBEARER")?.jwks?.refresh();
      try {
        const previous = listener.mechanisms;
        listener.configure(this.config, this.nodeUsers.retainedOn(listener.spec.name));
        this.failures.clear(credential);
        const { logMechanismWarnings } = saslModule.get();
        logMechanismWarnings(listener.spec.name, listener.mechanisms, logger, previous);
      } catch (error) {
        if (!(error instanceof ConfigError)) throw error;
        if (!this.failures.report(credential, error.message)) continue;
        const fields = { listener: listener.spec.name, reason: error.message };
        logger.warn(
          "failed to apply the new SASL settings; only changes to PLAIN users take effect",
          fields,
        );
      }
    }
  }
}
