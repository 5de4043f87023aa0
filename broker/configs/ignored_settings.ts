/** Finds settings that are valid on their own, but have no effect with this node's listeners. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { AUTHORIZER, AUTHORIZER_KEY } from "../../config/broker/authorizer.ts";
import { BROKER_CONFIGS } from "../../config/broker/mod.ts";
import {
  type ListenerKey,
  listenerKeyName,
  MECHANISM_PREFIXES,
  mechanismOfKey,
  parseListenerKey,
  parseListenerNames,
  supportsPrefix,
} from "../../config/listener_keys.ts";
import { listOf } from "../../config/parse.ts";
import { isSecurityKey, isSecuritySetting } from "../../config/security/keys.ts";
import { appliesTo } from "../../config/security/rules.ts";
import { superUsers } from "../../config/security/super_users.ts";
import { canonicalAddress } from "../../lib/net/ip_address.ts";
import { HTTP_LISTENER } from "../network/https_listeners.ts";
import type { Endpoint } from "./endpoints.ts";

export interface IgnoredSetting {
  /** Why the setting has no effect, and how to fix it. */
  readonly reason: string;
  /** Whether the node would be less secure than its configuration specifies. */
  readonly isUnsafe: boolean;
  /** Whether it takes effect as soon as its SASL mechanism is enabled. */
  readonly isStaged?: true;
}

const PROTOCOL_MAP = "listener.security.protocol.map";
const CLIENT_AUTH = "ssl.client.auth";
const HTTP = HTTP_LISTENER.toLowerCase();

/** Keys that are often thought to turn TLS or SASL on, which only a listener's protocol does. */
const ENABLING_KEYS: readonly string[] = [
  "ssl.keystore.location",
  "ssl.keystore.key",
  "sasl.enabled.mechanisms",
  "sasl.mechanism.controller.protocol",
  "sasl.mechanism.inter.broker.protocol",
  "java.security.auth.login.config",
  "sasl.oauthbearer.jwks.endpoint.url",
];

/** SASL keys that determine which credentials a listener accepts, and for how long. */
const VALIDATION_KEY =
  /^sasl\.(?:server\.callback|oauthbearer\.(?:expected|jwks\.endpoint\.url))|\.reauth\./;

/** A reference to a config provider, or a variable that a start script should have substituted. */
const PLACEHOLDER = /\$\{[A-Za-z_][\w.-]*(?::[^{}]*)?\}/;

const unsafeToIgnore = (reason: string): IgnoredSetting => ({ reason, isUnsafe: true });
const safeToIgnore = (reason: string): IgnoredSetting => ({ reason, isUnsafe: false });

export class IgnoredSettings {
  private readonly isBroker: boolean;
  /** The listener names that a prefix may use, in lower case. */
  private readonly listeners: ReadonlySet<string>;

  /** `extraListeners` are listeners that the caller adds before the node starts. */
  constructor(
    private readonly config: BrokerConfig,
    private readonly endpoints: readonly Endpoint[],
    extraListeners: readonly string[] = [],
  ) {
    this.isBroker = config.list("process.roles").includes("broker");
    // The default map names all four protocols, so a broker that counted it would accept the prefix
    // "ssl" for its listener SASL_SSL. A controller may share its file with brokers that use any of them.
    const map = this.isBroker
      ? config.staticConfigs.get(PROTOCOL_MAP) ?? ""
      : config.string(PROTOCOL_MAP);
    this.listeners = new Set([
      ...endpoints.map(({ listener }) => listener),
      ...parseListenerNames(
        [map, ...config.list("controller.listener.names"), ...extraListeners].join(),
      ),
      HTTP,
    ]);
  }

  /** Why a key that is set has no effect; null if it has one, or is declared as unused. */
  check(name: string): IgnoredSetting | null {
    const value = this.config.value(name) ?? "";
    const prefixed = parseListenerKey(name, this.listeners);
    const found = prefixed === null
      ? this.checkPlain(name, value)
      : this.checkPrefixed(prefixed, value);
    // In mapping rules, ${name} refers to a group of the regular expression.
    const isLiteral = isSecuritySetting(name) && !name.endsWith(".rules") &&
      PLACEHOLDER.test(value);
    if (!isLiteral || (found !== null && !found.isStaged)) return found;
    return unsafeToIgnore(
      "a ${...} placeholder was not resolved and would be used literally; write the value itself, " +
        "or declare its provider in config.providers, which `takhin start` resolves",
    );
  }

  private checkPrefixed(key: ListenerKey, value: string): IgnoredSetting | null {
    const problem = this.prefixProblem(key);
    if (problem !== null) return { reason: problem, isUnsafe: weakensIfIgnored(key.base, value) };
    const { listener, mechanism, base } = key;
    const endpoints = this.endpoints.filter((endpoint) => endpoint.listener === listener);
    if (endpoints.length === 0 && listener !== HTTP) {
      const reason = `this node has no listener ${listener.toUpperCase()}`;
      return this.isProtocolPrefix(key, value)
        ? unsafeToIgnore(`${reason}; use the listener's name, not its protocol`)
        : safeToIgnore(reason);
    }
    if (base.startsWith("ssl.")) {
      if (endpoints.some(({ usesTls }) => usesTls)) return null;
      const fix = listener === HTTP
        ? "start takhin.http.address with https://"
        : `map it to SSL or SASL_SSL in ${PROTOCOL_MAP}`;
      return {
        reason: `listener ${listener.toUpperCase()} does not use TLS; ${fix}, or remove the key`,
        isUnsafe: base === CLIENT_AUTH && value === "required",
      };
    }
    if (base === "principal.builder.class" || !isSecurityKey(base)) return null;
    const mechanisms = endpoints.flatMap((endpoint) => endpoint.mechanism?.toLowerCase() ?? []);
    if (mechanisms.length === 0) {
      const fix = listener === HTTP
        ? "HTTP uses the SASL settings of the client listeners, so set the key for those"
        : `map it to SASL_SSL or SASL_PLAINTEXT in ${PROTOCOL_MAP}, or remove the key`;
      return {
        reason: `listener ${listener.toUpperCase()} does not use SASL; ${fix}`,
        isUnsafe: value !== "" && weakensIfIgnored(base, value),
      };
    }
    if (mechanism === null || mechanisms.includes(mechanism)) return null;
    const reason = `${mechanism.toUpperCase()} is not in the listener's sasl.enabled.mechanisms`;
    return { reason, isUnsafe: false, isStaged: true };
  }

  /**
   * Whether a restriction has the prefix of a protocol, and a listener with that protocol lacks it.
   * Kafka's sample map lists every protocol as a listener, so the prefix itself is valid.
   */
  private isProtocolPrefix(key: ListenerKey, value: string): boolean {
    const { listener: prefix, base } = key;
    const restricts = base === CLIENT_AUTH
      ? value === "required"
      : value !== "" && VALIDATION_KEY.test(base);
    if (!restricts || !this.isBroker) return false;
    const reader = key.mechanism ?? mechanismOfKey(base);
    return this.endpoints.some(({ isClient, listener, usesTls, mechanism, config }) => {
      const protocol = `${mechanism === null ? "" : "sasl_"}${usesTls ? "ssl" : "plaintext"}`;
      if (isClient || (protocol !== prefix && !(prefix === "ssl" && usesTls))) return false;
      if (reader !== null && reader !== mechanism?.toLowerCase()) return false;
      const override = config.prefixedValue(base) ??
        this.config.value(listenerKeyName({ listener, mechanism: null, base }));
      // SASL_SSL listeners do not inherit ssl.client.auth.
      const inherits = base !== CLIENT_AUTH || mechanism === null;
      return override === null && !(inherits && this.config.value(base) === value);
    });
  }

  /** Returns why a prefix is invalid regardless of the listener's protocol, or null. */
  private prefixProblem(key: ListenerKey): string | null {
    const listener = key.listener.toLowerCase();
    const mechanism = key.mechanism?.toLowerCase() ?? null;
    if (!this.listeners.has(listener)) {
      const validNames = [...this.listeners].join(", ");
      return `"${key.listener}" is not a listener; use one of ${validNames}, or remove the key`;
    }
    if (mechanism !== null && !MECHANISM_PREFIXES.includes(mechanism)) {
      return `"${key.mechanism}" is not a SASL mechanism; use one of ${
        MECHANISM_PREFIXES.join(", ")
      }`;
    }
    if (listener !== key.listener || mechanism !== key.mechanism) {
      const suggestion = listenerKeyName({ ...key, listener, mechanism });
      return `prefixes must be in lower case; write ${suggestion}`;
    }
    const reader = mechanismOfKey(key.base);
    if (mechanism !== null && reader !== null && mechanism !== reader) {
      const suggestion = listenerKeyName({ ...key, mechanism: reader });
      return `it applies only to ${reader.toUpperCase()}; write ${suggestion}`;
    }
    if (supportsPrefix(key)) return null;
    const perListener = { ...key, mechanism: null };
    if (supportsPrefix(perListener)) {
      return `it cannot be set per mechanism; write ${listenerKeyName(perListener)}`;
    }
    const perMechanism = { ...key, mechanism: "MECHANISM" };
    return supportsPrefix(perMechanism)
      ? `it belongs to one mechanism; write ${listenerKeyName(perMechanism)}`
      : `it cannot be set per listener; write ${key.base}, which applies to all listeners`;
  }

  private checkPlain(name: string, value: string): IgnoredSetting | null {
    if (value === "") return null;
    const servers = this.endpoints.filter(({ isClient }) => !isClient);
    if (name === CLIENT_AUTH && value !== "none") {
      const secured = servers.filter((endpoint) => appliesTo(name, endpoint));
      if (secured.length === 0) {
        return {
          reason: "no listener uses TLS; add an SSL listener, or remove the key",
          isUnsafe: this.isBroker && value === "required",
        };
      }
      // As in Kafka (KIP-684), a SASL_SSL listener requests certificates only if its
      // listener-prefixed key is set.
      const skipped = secured.find(({ mechanism, listener }) =>
        mechanism !== null && this.config.value(`listener.name.${listener}.${name}`) === null
      );
      if (skipped === undefined) return null;
      const prefixed = listenerKeyName({ listener: skipped.listener, mechanism: null, base: name });
      return safeToIgnore(`it does not apply to SASL_SSL listeners; set ${prefixed} as well`);
    }
    if (ENABLING_KEYS.includes(name) && !this.endpoints.some((each) => appliesTo(name, each))) {
      return safeToIgnore(`no listener uses ${name.startsWith("ssl.") ? "TLS" : "SASL"}`);
    }
    if (name === "sasl.jaas.config") {
      return safeToIgnore("listeners ignore it; write listener.name.LISTENER.MECHANISM." + name);
    }
    if (name === "max.connections.per.ip.overrides") return checkHostNames(value);
    const needsAuthorizer = (name === "super.users" && superUsers(this.config).length > 0) ||
      (name === "allow.everyone.if.no.acl.found" && value === "false");
    if (needsAuthorizer && this.config.string(AUTHORIZER_KEY) === "") {
      return unsafeToIgnore(
        "without an authorizer, all clients would have full access; set " +
          `${AUTHORIZER_KEY}=${AUTHORIZER}, or remove the key`,
      );
    }
    return null;
  }
}

function checkHostNames(overrides: string): IgnoredSetting | null {
  const hosts = listOf(overrides).map((entry) => entry.slice(0, entry.lastIndexOf(":")).trim());
  const names = hosts.filter((host) => canonicalAddress(host) === null);
  if (names.length === 0) return null;
  const list = names.join(", ");
  return safeToIgnore(
    `host names are not resolved, and only IP addresses match; replace ${list} with IP addresses`,
  );
}

/** These only limit the cost of failed authentication, and their node-wide values still apply. */
const AUTHENTICATION_LIMITS: readonly string[] = [
  "sasl.server.max.receive.size",
  "connection.failed.authentication.delay.ms",
];

/** The values that request no protection. cp-ansible sets the first for each listener without SASL. */
const NO_PROTECTION: Readonly<Partial<Record<ListenerKey["base"], string>>> = {
  "sasl.enabled.mechanisms": "none",
  "connections.max.reauth.ms": "0",
  [CLIENT_AUTH]: "none",
};

function weakensIfIgnored(base: ListenerKey["base"], value: string): boolean {
  if (NO_PROTECTION[base] === value.toLowerCase()) return false;
  return isSecurityKey(base) && BROKER_CONFIGS[base].ifIgnored !== "harmless" &&
    !AUTHENTICATION_LIMITS.includes(base);
}
