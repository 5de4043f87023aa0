/**
 * Resolves configs that can be set per listener and per SASL mechanism.
 * `listener.name.LISTENER.MECHANISM.KEY` overrides `listener.name.LISTENER.KEY`, which overrides
 * `KEY`.
 */
import type { BrokerConfig } from "./broker_config.ts";
import type {
  BrokerBooleanName,
  BrokerConfigName,
  BrokerListName,
  BrokerNumberName,
  BrokerTextName,
} from "./broker/mod.ts";
import { ConfigError, listOf, numberOf } from "./parse.ts";

export class ListenerConfig {
  private constructor(
    private readonly config: BrokerConfig,
    /** Most specific first, each with its trailing dot. */
    private readonly prefixes: readonly string[],
  ) {}

  static of(config: BrokerConfig, listener: string): ListenerConfig {
    return new ListenerConfig(config, [`listener.name.${listener.toLowerCase()}.`]);
  }

  /** Returns the configuration of a client, which uses no listener prefix. */
  static ofClient(config: BrokerConfig): ListenerConfig {
    return new ListenerConfig(config, [""]);
  }

  /** Returns the configuration of one of the listener's SASL mechanisms. */
  forMechanism(mechanism: string): ListenerConfig {
    const [prefix] = this.prefixes;
    return new ListenerConfig(this.config, [`${prefix}${mechanism.toLowerCase()}.`, prefix]);
  }

  /** The listener name in lower case, or null for a client. */
  get listener(): string | null {
    return /^listener\.name\.(.+)\.$/.exec(this.prefixes.at(-1)!)?.[1] ?? null;
  }

  /** Returns the key with the prefix of this listener or mechanism. */
  prefixedKey(name: BrokerConfigName): string {
    return this.prefixes[0] + name;
  }

  /**
   * Returns the value set with the prefix of this listener or mechanism, or null if there is none.
   */
  prefixedValue(name: BrokerConfigName): string | null {
    return this.config.value(this.prefixedKey(name));
  }

  /** The canonical value of a key of any type, or null if it is unset. */
  valueOf(name: BrokerConfigName): string | null {
    for (const prefix of this.prefixes) {
      const value = this.config.value(prefix + name);
      if (value !== null) return value;
    }
    return this.config.canonicalText(name);
  }

  /** Returns null if the key is unset or empty. */
  text(name: BrokerTextName): string | null {
    return this.valueOf(name) || null;
  }

  list(name: BrokerListName): string[] {
    return listOf(this.valueOf(name) ?? "");
  }

  number(name: BrokerNumberName): number {
    return numberOf(this.valueOf(name) ?? "NaN");
  }

  boolean(name: BrokerBooleanName): boolean {
    return this.valueOf(name) === "true";
  }

  /** Throws a `ConfigError` that names the key as it was set, or as it should be set. */
  reject(name: BrokerConfigName, problem: string): never {
    const configured = this.prefixes.map((prefix) => prefix + name)
      .find((key) => this.config.value(key) !== null);
    const key = configured ?? (this.config.staticConfigs.has(name) ? name : this.prefixedKey(name));
    throw new ConfigError(key, `${key}: ${problem}`);
  }
}
