/** Client metrics subscriptions, which are defined by the `client-metrics` configs (KIP-714). */
import { clientMetricsConfigKey } from "../../config/client_metrics_config.ts";
import { listOf, numberOf } from "../../config/parse.ts";
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { compilePattern, type Pattern, PatternError } from "../../lib/text/re2.ts";

/** The attributes that subscriptions match on. A value is null if the client did not send it. */
export type ClientAttributes = ReadonlyMap<string, string | null>;

interface Subscription {
  readonly metrics: readonly string[];
  readonly intervalMs: number;
  readonly match: readonly (readonly [attribute: string, pattern: Pattern])[];
}

/** The combined subscription of one client. */
export interface ClientSubscription {
  /** Changes whenever the metrics or the interval change. */
  readonly subscriptionId: number;
  /** Metric name prefixes, or only `*`. */
  readonly metrics: readonly string[];
  readonly intervalMs: number;
}

const ALL = "*";

const DEFAULT_INTERVAL_MS = Number(clientMetricsConfigKey("interval.ms")!.default);

/**
 * Returns null if the pattern uses Java syntax that RE2 lacks. The config is otherwise already
 * validated.
 */
function parseMatchPattern(text: string): Subscription["match"][number] | null {
  const [attribute, pattern] = text.split("=").map((part) => part.trim());
  try {
    return [attribute, compilePattern(pattern)];
  } catch (error) {
    if (!(error instanceof PatternError)) throw error;
    return null;
  }
}

export class TelemetrySubscriptions {
  private constructor(private readonly all: readonly Subscription[]) {}

  static of(configs: readonly ReadonlyMap<string, string>[]): TelemetrySubscriptions {
    const all: Subscription[] = [];
    for (const values of configs) {
      const match = listOf(values.get("match") ?? "").map(parseMatchPattern);
      // Skip the subscription: with only some of its selectors, it would match too many clients.
      if (match.includes(null)) continue;
      all.push({
        metrics: listOf(values.get("metrics") ?? ""),
        intervalMs: numberOf(values.get("interval.ms") ?? String(DEFAULT_INTERVAL_MS)),
        match: match.filter((each) => each !== null),
      });
    }
    return new TelemetrySubscriptions(all);
  }

  /**
   * Combines all subscriptions that match a client (`ClientMetricsManager.createClientInstance`).
   */
  forClient(instanceId: string, attributes: ClientAttributes): ClientSubscription {
    const matching = this.all.filter(({ match }) =>
      match.every(([attribute, pattern]) => {
        const value = attributes.get(attribute) ?? null;
        return value !== null && pattern.matches(value);
      })
    );
    const names = new Set(matching.flatMap(({ metrics }) => metrics));
    const metrics = names.has(ALL) ? [ALL] : [...names].sort();
    const intervalMs = Math.min(DEFAULT_INTERVAL_MS, ...matching.map((each) => each.intervalMs));
    const text = `${instanceId} ${metrics.join()} ${intervalMs}`;
    return { subscriptionId: crc32c(new TextEncoder().encode(text)) | 0, metrics, intervalMs };
  }
}
