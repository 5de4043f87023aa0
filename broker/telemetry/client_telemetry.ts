/**
 * Client telemetry (KIP-714): serves subscriptions, enforces push intervals, and retains a few
 * metrics per client. Kafka's `ClientMetricsManager` passes the metrics to a plugin instead.
 */
import { ConfigResourceType, type MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { LazyModule } from "../../lib/os/lazy_module.ts";
import type { Random } from "../../lib/random.ts";
import { randomUuid, ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { GetTelemetrySubscriptionsResponse } from "../../protocol/messages/71_get_telemetry_subscriptions.ts";
import type { PushTelemetryRequest } from "../../protocol/messages/72_push_telemetry.ts";
import {
  Compression,
  type CompressionId,
  decompress,
  DecompressError,
  MAX_COMPRESSION_ID,
} from "../../protocol/records/compression/compression.ts";
import type { Client } from "../network/client.ts";
import { OtlpError, readMetrics } from "./otlp_metrics.ts";
import type { ClientSubscription, TelemetrySubscriptions } from "./subscriptions.ts";

/** Matching clients needs the regular expression library. */
export const subscriptionsModule = new LazyModule(() => import("./subscriptions.ts"));

const CONFIG_PREFIX = `${ConfigResourceType.CLIENT_METRICS}/`;

interface TrackedMetric {
  /** Matches the end of the metric name, after `org.apache.kafka.`. */
  readonly pattern: RegExp;
  /**
   * The description of the metric. A client reports one value per connection or partition; the
   * maximum is used.
   */
  readonly meaning: string;
}

const TRACKED_METRICS = {
  requestLatencyMs: {
    pattern: /\.node\.request\.latency\.avg$/,
    meaning: "request latency of the slowest broker",
  },
  throttleMs: {
    pattern: /\.throttle\.time\.avg$/,
    meaning: "quota throttle time",
  },
  queueMs: {
    pattern: /\.record\.queue\.time\.avg$/,
    meaning: "record queue time in the producer",
  },
  recordsLag: { pattern: /\.records\.lag\.max$/, meaning: "consumer lag in records" },
  fetchLatencyMs: { pattern: /\.fetch\.latency\.avg$/, meaning: "fetch latency" },
  commitLatencyMs: { pattern: /\.commit\.latency\.avg$/, meaning: "commit latency" },
  rebalanceLatencyMs: { pattern: /\.rebalance\.latency\.avg$/, meaning: "rebalance latency" },
  pollIdleRatio: {
    pattern: /\.poll\.idle\.ratio\.avg$/,
    meaning: "fraction of time that the consumer waits for records",
  },
  lastPollSeconds: { pattern: /\.last\.poll\.seconds\.ago$/, meaning: "time since the last poll" },
  assignedPartitions: {
    pattern: /\.assigned\.partitions$/,
    meaning: "partitions assigned to the consumer",
  },
} as const satisfies Record<string, TrackedMetric>;

type TrackedMetricName = keyof typeof TRACKED_METRICS;

const ENTRIES = Object.entries(TRACKED_METRICS) as [TrackedMetricName, TrackedMetric][];

/** The maximum number of client instances. The least recently active one is evicted first. */
const INSTANCES_MAX = 1_000;

/** An instance expires after this many idle push intervals, but no earlier than `EXPIRY_MS_MIN`. */
const EXPIRY_INTERVALS = 3;
const EXPIRY_MS_MIN = 60_000;

/** The maximum size of a decompressed push, in bytes. */
const METRICS_BYTES_MAX = 16 * 1024 * 1024;

const { ZSTD, LZ4, GZIP, SNAPPY } = Compression;

/** The telemetry state of one client instance. */
export interface ClientInstance {
  readonly id: string;
  readonly clientId: string | null;
  readonly client: Client;
  readonly subscription: ClientSubscription;
  /** On the monotonic clock. */
  lastSubscribedMs: number;
  lastPushedMs: number;
  /** Set if the client's last push had the terminating flag. */
  isTerminating: boolean;
  values: ReadonlyMap<TrackedMetricName, number>;
}

export interface ClientTelemetryOptions {
  readonly image: () => MetadataImage;
  readonly clock: Clock;
  readonly random: Random;
  /** `telemetry.max.bytes`. */
  readonly bytesMax: () => number;
}

export class ClientTelemetry {
  /** Ordered from least to most recently active. */
  private readonly instances = new Map<string, ClientInstance>();
  private configs: MetadataImage["configs"] | null = null;
  private subscriptionConfigs: ReadonlyMap<string, string>[] = [];
  private cached: TelemetrySubscriptions | null = null;

  constructor(private readonly options: ClientTelemetryOptions) {}

  /** Finds the subscriptions again after any config change. */
  private refresh(): void {
    const { configs } = this.options.image();
    if (configs === this.configs) return;
    this.configs = configs;
    this.cached = null;
    this.subscriptionConfigs = [];
    for (const [key, values] of configs) {
      if (key.startsWith(CONFIG_PREFIX)) this.subscriptionConfigs.push(values);
    }
  }

  /** Throws unless `subscriptionsModule` is loaded. */
  private get subscriptions(): TelemetrySubscriptions {
    this.refresh();
    return this.cached ??= subscriptionsModule.get().TelemetrySubscriptions.of(
      this.subscriptionConfigs,
    );
  }

  /** Whether any subscription exists. If not, the telemetry APIs are not advertised. */
  get hasSubscriptions(): boolean {
    this.refresh();
    return this.subscriptionConfigs.length > 0;
  }

  private getOrCreateInstance(id: string, clientId: string | null, client: Client): ClientInstance {
    const { subscriptions } = this;
    const cached = this.instances.get(id);
    this.instances.delete(id);
    const attributes = new Map([
      ["client_instance_id", id],
      ["client_id", clientId],
      ["client_software_name", client.software?.name ?? null],
      ["client_software_version", client.software?.version ?? null],
      ["client_source_address", client.host],
      ["client_source_port", String(client.port)],
    ]);
    const subscription = subscriptions.forClient(id, attributes);
    const isSame = cached?.client === client &&
      cached.subscription.subscriptionId === subscription.subscriptionId;
    const instance = isSame ? cached : {
      id,
      clientId,
      client,
      subscription,
      lastSubscribedMs: -Infinity,
      lastPushedMs: -Infinity,
      isTerminating: false,
      values: cached?.values ?? new Map(),
    };
    this.instances.set(id, instance);
    if (this.instances.size > INSTANCES_MAX) {
      const [oldest] = this.instances.keys();
      this.instances.delete(oldest);
    }
    return instance;
  }

  /**
   * Returns a client's subscription. Throws THROTTLING_QUOTA_EXCEEDED if its push interval has not
   * elapsed.
   */
  subscribe(
    instanceId: string,
    clientId: string | null,
    client: Client,
  ): GetTelemetrySubscriptionsResponse {
    const { clock, random, bytesMax } = this.options;
    const id = instanceId === ZERO_UUID ? randomUuid(random) : instanceId;
    const instance = this.getOrCreateInstance(id, clientId, client);
    const { subscription, lastSubscribedMs, lastPushedMs } = instance;
    const nowMs = clock.monotonic();
    if (nowMs - Math.max(lastSubscribedMs, lastPushedMs) < subscription.intervalMs) {
      throw throttledError(id);
    }
    instance.lastSubscribedMs = nowMs;
    return {
      clientInstanceId: id,
      subscriptionId: subscription.subscriptionId,
      acceptedCompressionTypes: [ZSTD, LZ4, GZIP, SNAPPY],
      pushIntervalMs: subscription.intervalMs,
      telemetryMaxBytes: bytesMax(),
      deltaTemporality: true,
      requestedMetrics: subscription.metrics,
    };
  }

  /** Accepts a client's metrics. Throws the `KafkaError` that PushTelemetry returns. */
  push(request: PushTelemetryRequest, clientId: string | null, client: Client): void {
    const { clientInstanceId: id, terminating, metrics } = request;
    if (id === ZERO_UUID) {
      throw new KafkaError("INVALID_REQUEST", "The client instance ID is missing");
    }
    const instance = this.getOrCreateInstance(id, clientId, client);
    try {
      this.validatePush(request, instance);
    } finally {
      instance.isTerminating = terminating;
    }
    if (metrics.length > 0) instance.values = parseTrackedMetrics(request);
  }

  private validatePush(request: PushTelemetryRequest, instance: ClientInstance): void {
    const { subscriptionId, compressionType, metrics, terminating } = request;
    const { clock, bytesMax } = this.options;
    if (instance.isTerminating) {
      throw new KafkaError(
        "INVALID_REQUEST",
        `Client ${instance.id} has already sent a terminating push`,
      );
    }
    const nowMs = clock.monotonic();
    // Clients add jitter to the first push after a subscription request, so it may arrive before a
    // full interval.
    const isFirst = instance.lastSubscribedMs > instance.lastPushedMs;
    const isDue = isFirst || nowMs - instance.lastPushedMs >= instance.subscription.intervalMs;
    if (isDue) instance.lastPushedMs = nowMs;
    else if (!terminating) throw throttledError(instance.id);
    if (subscriptionId !== instance.subscription.subscriptionId) {
      throw new KafkaError("UNKNOWN_SUBSCRIPTION_ID");
    }
    if (compressionType < 0 || compressionType > MAX_COMPRESSION_ID) {
      throw new KafkaError("UNSUPPORTED_COMPRESSION_TYPE");
    }
    if (metrics.length > bytesMax()) throw new KafkaError("TELEMETRY_TOO_LARGE");
  }

  /** The recently active client instances. Removes the expired ones. */
  get all(): ClientInstance[] {
    const nowMs = this.options.clock.monotonic();
    for (
      const [id, { lastSubscribedMs, lastPushedMs, subscription }] of this
        .instances
    ) {
      const expiryMs = Math.max(EXPIRY_MS_MIN, subscription.intervalMs * EXPIRY_INTERVALS);
      if (nowMs - Math.max(lastSubscribedMs, lastPushedMs) > expiryMs) this.instances.delete(id);
    }
    return [...this.instances.values()];
  }
}

function throttledError(id: string): KafkaError {
  return new KafkaError(
    "THROTTLING_QUOTA_EXCEEDED",
    `Client ${id} sent a request before its push interval elapsed`,
  );
}

/**
 * Returns the maximum value of each tracked metric. Throws INVALID_RECORD if the payload is
 * malformed.
 */
function parseTrackedMetrics(
  { metrics, compressionType }: PushTelemetryRequest,
): Map<TrackedMetricName, number> {
  const values = new Map<TrackedMetricName, number>();
  try {
    const bytes = decompress(compressionType as CompressionId, metrics, METRICS_BYTES_MAX);
    readMetrics(bytes, (metric, value) => {
      const name = trackedMetricName(metric);
      if (name !== null) values.set(name, Math.max(value, values.get(name) ?? -Infinity));
    });
  } catch (error) {
    if (!(error instanceof DecompressError || error instanceof OtlpError)) throw error;
    throw new KafkaError("INVALID_RECORD", `Failed to parse the metrics: ${error.message}`);
  }
  return values;
}

/** Returns the tracked metric that a KIP-714 name matches, or null. */
function trackedMetricName(metric: string): TrackedMetricName | null {
  return ENTRIES.find(([, { pattern }]) => pattern.test(metric))?.[0] ?? null;
}
