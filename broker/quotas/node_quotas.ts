/**
 * Keeps this node's request and connection quotas in sync with its configuration and the cluster
 * metadata.
 */
import {
  type ClientQuotaEntity,
  ClientQuotaEntityType,
  type ClientQuotas,
} from "../../cluster/image/access.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { MAX_INT } from "../../config/define.ts";
import { numberOf } from "../../config/parse.ts";
import { type Clock, every, type Timer } from "../../lib/async/clock.ts";
import { canonicalAddress } from "../../lib/net/ip_address.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { ConnectionRates } from "../../quota/connection_rates.ts";
import type { EntityQuota } from "../../quota/quota_limits.ts";
import {
  CLIENT_QUOTA_KEYS,
  type ClientQuotaKey,
  QuotaManagers,
} from "../../quota/quota_managers.ts";
import type { RateWindows } from "../../quota/windowed_rate.ts";
import { interBrokerListener, type ListenerSpec } from "../network/listeners.ts";

const { USER, CLIENT_ID, IP } = ClientQuotaEntityType;
const MS_PER_SECOND = 1000;

/** The interval between checks for idle sensors, in milliseconds. */
const EXPIRY_CHECK_MS = 60_000;

const CREATION_RATE = "max.connection.creation.rate";

function readRateWindows(config: BrokerConfig, prefix: "" | "controller."): RateWindows {
  return {
    windows: config.number(`${prefix}quota.window.num`),
    windowMs: config.number(`${prefix}quota.window.size.seconds`) * MS_PER_SECOND,
  };
}

/** The largest int32 means unlimited. NaN becomes 0, as in Kafka. */
const rateOf = (value: number) => value >= MAX_INT ? Infinity : Math.trunc(value) || 0;

/**
 * Returns the name of an entity's component: null for the default entity, undefined if the
 * component is absent.
 */
const componentOf = (entity: ClientQuotaEntity, type: string) =>
  entity.find(({ entityType }) => entityType === type)?.entityName;

/**
 * Returns the inter-broker listener, which is exempt from the broker-wide limit unless it is the
 * only broker listener.
 */
function protectedListener(config: BrokerConfig, specs: readonly ListenerSpec[]): string | null {
  const forClients = specs.filter(({ role }) => role === "broker");
  return forClients.length > 1 ? interBrokerListener(config) : null;
}

export interface NodeQuotasOptions {
  readonly config: BrokerConfig;
  readonly specs: readonly ListenerSpec[];
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class NodeQuotas {
  readonly managers: QuotaManagers;
  readonly connections: ConnectionRates;
  private readonly expiryCheck: Timer;
  private applied: MetadataImage["clientQuotas"] | null = null;

  constructor(private readonly options: NodeQuotasOptions) {
    const { config, specs, clock } = options;
    const windows = readRateWindows(config, "");
    this.managers = new QuotaManagers({
      windows,
      controllerWindows: readRateWindows(config, "controller."),
    });
    this.connections = new ConnectionRates(
      { windows, protectedListener: protectedListener(config, specs) },
      this.nowMs,
    );
    this.limitListeners();
    config.onChange(() => this.limitListeners());
    this.expiryCheck = every(clock, EXPIRY_CHECK_MS, () => {
      this.managers.expire(this.nowMs);
      this.connections.expire(this.nowMs);
    });
  }

  /** Rates are measured with integer milliseconds. */
  get nowMs(): number {
    return Math.trunc(this.options.clock.monotonic());
  }

  private limitListeners(): void {
    const { config, specs } = this.options;
    const perSecond = config.number(CREATION_RATE);
    this.connections.limitNode(rateOf(perSecond));
    for (const { name } of specs) {
      const override = config.value(`listener.name.${name.toLowerCase()}.${CREATION_RATE}`);
      const limit = rateOf(override === null ? perSecond : numberOf(override));
      this.connections.limitListener(name, limit, this.nowMs);
    }
  }

  /** Applies the quotas of a metadata image if they have changed. */
  applyImage({ clientQuotas }: MetadataImage): void {
    if (clientQuotas === this.applied) return;
    this.applied = clientQuotas;
    this.managers.update(entityQuotas(clientQuotas.values()));
    this.limitAddresses(clientQuotas.values());
  }

  private limitAddresses(quotas: Iterable<ClientQuotas>): void {
    const byAddress = new Map<string, number>();
    let defaultRate = Infinity;
    for (const { entity, values } of quotas) {
      const name = componentOf(entity, IP);
      const perSecond = values.get("connection_creation_rate");
      if (name === undefined || perSecond === undefined) continue;
      const address = name === null ? null : canonicalAddress(name);
      if (name === null) defaultRate = rateOf(perSecond);
      else if (address !== null) byAddress.set(address, rateOf(perSecond));
      else {
        this.options.logger.warn("quota has no effect", {
          ip: name,
          reason: "hostnames are not resolved; set the quota for the IP address",
        });
      }
    }
    this.connections.limitAddresses(byAddress, defaultRate);
  }

  close(): void {
    this.expiryCheck.cancel();
  }
}

/** Groups the user and client ID quotas by key. Unknown keys are ignored. */
function entityQuotas(quotas: Iterable<ClientQuotas>): Record<ClientQuotaKey, EntityQuota[]> {
  const byKey: Record<ClientQuotaKey, EntityQuota[]> = {
    producer_byte_rate: [],
    consumer_byte_rate: [],
    request_percentage: [],
    controller_mutation_rate: [],
  };
  for (const { entity, values } of quotas) {
    const user = componentOf(entity, USER);
    const clientId = componentOf(entity, CLIENT_ID);
    if ((user === undefined && clientId === undefined) || componentOf(entity, IP) !== undefined) {
      continue;
    }
    for (const key of CLIENT_QUOTA_KEYS) {
      const limit = values.get(key);
      if (limit !== undefined) byKey[key].push({ user, clientId, limit });
    }
  }
  return byKey;
}
