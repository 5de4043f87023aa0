/** What a cluster's brokers report about a config key, completed by Takhin's own declarations. */
import type { ConfigEntry } from "../../../client/admin/configs.ts";
import type { RegisteredBroker } from "../../../client/admin/brokers.ts";
import { brokerConfigKey } from "../../../config/broker_config.ts";
import { needsRestart } from "../../../config/startup_keys.ts";
import { InputError } from "../../command.ts";

/** Returns the broker with an ID. Throws `InputError` if there is none. */
export function findBroker(brokers: readonly RegisteredBroker[], id: number): RegisteredBroker {
  const broker = brokers.find((each) => each.id === id);
  if (broker !== undefined) return broker;
  const ids = brokers.map((each) => each.id).join(", ");
  throw new InputError(`broker ${id} not found; the cluster has brokers ${ids}`);
}

export class KnownKeys {
  private readonly entries: ReadonlyMap<string, ConfigEntry>;
  private readonly isTakhin: boolean;

  /** `entries` are all the configs of one broker. */
  constructor(entries: readonly ConfigEntry[]) {
    this.entries = new Map(entries.map((entry) => [entry.name, entry]));
    // The protocol does not name the broker's software, but the descriptions of its keys do.
    this.isTakhin = entries.some(({ documentation }) => documentation?.includes("Takhin"));
  }

  /** Brokers omit some keys until they are set, such as listener-prefixed keys and throttles. */
  has(name: string): boolean {
    if (this.entries.has(name)) return true;
    return brokerConfigKey(name) !== undefined && (this.isTakhin || !name.startsWith("takhin."));
  }

  /** Brokers also report dynamic keys as read-only if these have a listener prefix or are throttles. */
  isReadOnly(name: string): boolean {
    if (this.isTakhin && needsRestart(name)) return true;
    const key = brokerConfigKey(name);
    const isReported = this.entries.get(name)?.isReadOnly ?? key !== undefined;
    return isReported && key?.update === undefined && !name.startsWith("listener.name.");
  }

  /** An undeclared key counts as sensitive, as it does in Kafka. */
  isSensitive(name: string): boolean {
    const key = brokerConfigKey(name);
    if (key !== undefined) return key.type === "password";
    return this.entries.get(name)?.isSensitive ?? true;
  }

  /** Why the key has no effect on this cluster, or null. */
  ignoredBecause(name: string): string | null {
    return this.isTakhin ? brokerConfigKey(name)?.unused ?? null : null;
  }
}
