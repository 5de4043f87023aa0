/** What clients are asked to tell about themselves: the `client-metrics` configs (KIP-714). */
import { ConfigResourceType, type MetadataImage } from "../../cluster/image/metadata_image.ts";
import { clientMetricsConfigKey } from "../../config/client_metrics_config.ts";
import { listOf, numberOf } from "../../config/parse.ts";
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { compilePattern, type Pattern, PatternError } from "../../lib/text/re2.ts";

/** By what subscriptions select clients; null where a client does not say. */
export type ClientAttributes = ReadonlyMap<string, string | null>;

interface Subscription {
  readonly metrics: readonly string[];
  readonly intervalMs: number;
  readonly match: readonly (readonly [attribute: string, pattern: Pattern])[];
}

/** What one client is to push. */
export interface Wanted {
  /** Changes whenever what is wanted changes. */
  readonly subscriptionId: number;
  /** Prefixes of names, or `*` alone. */
  readonly metrics: readonly string[];
  readonly intervalMs: number;
}

const ALL = "*";
const PREFIX = `${ConfigResourceType.CLIENT_METRICS}/`;

const DEFAULT_INTERVAL_MS = Number(clientMetricsConfigKey("interval.ms")!.default);

/** The config has been checked; only a pattern may be one of Java's that RE2 does not have. */
function matchOf(text: string): Subscription["match"][number] | null {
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

  static readonly NONE: TelemetrySubscriptions = new TelemetrySubscriptions([]);

  static of({ configs }: MetadataImage): TelemetrySubscriptions {
    const all: Subscription[] = [];
    for (const [key, values] of configs) {
      if (!key.startsWith(PREFIX)) continue;
      const match = listOf(values.get("match") ?? "").map(matchOf);
      // Nobody is asked by half of what was to select him.
      if (match.includes(null)) continue;
      all.push({
        metrics: listOf(values.get("metrics") ?? ""),
        intervalMs: numberOf(values.get("interval.ms") ?? String(DEFAULT_INTERVAL_MS)),
        match: match.filter((each) => each !== null),
      });
    }
    return new TelemetrySubscriptions(all);
  }

  get areNone(): boolean {
    return this.all.length === 0;
  }

  /** What all subscriptions together want of a client (`ClientMetricsManager.createClientInstance`). */
  wantedOf(instanceId: string, attributes: ClientAttributes): Wanted {
    const own = this.all.filter(({ match }) =>
      match.every(([attribute, pattern]) => {
        const value = attributes.get(attribute) ?? null;
        return value !== null && pattern.matches(value);
      })
    );
    const names = new Set(own.flatMap(({ metrics }) => metrics));
    const metrics = names.has(ALL) ? [ALL] : [...names].sort();
    const intervalMs = Math.min(DEFAULT_INTERVAL_MS, ...own.map((each) => each.intervalMs));
    const text = `${instanceId} ${metrics.join()} ${intervalMs}`;
    return { subscriptionId: crc32c(new TextEncoder().encode(text)) | 0, metrics, intervalMs };
  }
}
