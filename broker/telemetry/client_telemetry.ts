/**
 * Client telemetry (KIP-714): tells clients what to push, holds them to their intervals, and keeps a few
 * numbers of each (`ClientMetricsManager` in Kafka, which hands them to a plugin).
 */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { Random } from "../../lib/random.ts";
import { randomUuid, ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type {
  GetTelemetrySubscriptionsResponse,
} from "../../protocol/messages/71_get_telemetry_subscriptions.ts";
import type { PushTelemetryRequest } from "../../protocol/messages/72_push_telemetry.ts";
import {
  Compression,
  type CompressionId,
  decompress,
  DecompressError,
  MAX_COMPRESSION_ID,
} from "../../protocol/records/compression/compression.ts";
import type { Client } from "../network/client.ts";
import { type KeptName, keptNameOf } from "./kept_numbers.ts";
import { OtlpError, readMetrics } from "./otlp_metrics.ts";
import { TelemetrySubscriptions, type Wanted } from "./subscriptions.ts";

/** How many clients are known at one time; those that were quiet the longest make way. */
const INSTANCES_MAX = 1_000;

/** A client is forgotten after so many intervals without a word, and after this time at least. */
const INTERVALS_KEPT = 3;
const KEPT_MS_MIN = 60_000;

/** What a push may come to, decompressed, in bytes. */
const METRICS_BYTES_MAX = 16 * 1024 * 1024;

const { ZSTD, LZ4, GZIP, SNAPPY } = Compression;

/** What is known of one client. */
export interface ClientInstance {
  readonly id: string;
  readonly clientId: string | null;
  readonly client: Client;
  readonly wanted: Wanted;
  /** On the monotonic clock. */
  lastAskedMs: number;
  lastPushedMs: number;
  /** Its last push said that no more will come. */
  isTerminating: boolean;
  numbers: ReadonlyMap<KeptName, number>;
}

export interface ClientTelemetryOptions {
  readonly image: () => MetadataImage;
  readonly clock: Clock;
  readonly random: Random;
  /** `telemetry.max.bytes`. */
  readonly bytesMax: () => number;
}

export class ClientTelemetry {
  /** Who was heard of last is last. */
  private readonly instances = new Map<string, ClientInstance>();
  private configs: MetadataImage["configs"] | null = null;
  private known = TelemetrySubscriptions.NONE;

  constructor(private readonly options: ClientTelemetryOptions) {}

  /** What is wanted at present; looked at anew when any config has changed. */
  private get subscriptions(): TelemetrySubscriptions {
    const image = this.options.image();
    if (image.configs !== this.configs) {
      this.configs = image.configs;
      this.known = TelemetrySubscriptions.of(image);
    }
    return this.known;
  }

  /** Whether clients are asked for anything: without, they need not hear of it. */
  get isWanted(): boolean {
    return !this.subscriptions.areNone;
  }

  private instanceOf(id: string, clientId: string | null, client: Client): ClientInstance {
    const { subscriptions } = this;
    const known = this.instances.get(id);
    this.instances.delete(id);
    const attributes = new Map([
      ["client_instance_id", id],
      ["client_id", clientId],
      ["client_software_name", client.software?.name ?? null],
      ["client_software_version", client.software?.version ?? null],
      ["client_source_address", client.host],
      ["client_source_port", String(client.port)],
    ]);
    const wanted = subscriptions.wantedOf(id, attributes);
    const isSame = known?.client === client &&
      known.wanted.subscriptionId === wanted.subscriptionId;
    const instance = isSame ? known : {
      id,
      clientId,
      client,
      wanted,
      lastAskedMs: -Infinity,
      lastPushedMs: -Infinity,
      isTerminating: false,
      numbers: known?.numbers ?? new Map(),
    };
    this.instances.set(id, instance);
    if (this.instances.size > INSTANCES_MAX) {
      const [oldest] = this.instances.keys();
      this.instances.delete(oldest);
    }
    return instance;
  }

  /** Tells a client what to push. Throws THROTTLING_QUOTA_EXCEEDED before its interval is over. */
  subscribe(
    instanceId: string,
    clientId: string | null,
    client: Client,
  ): GetTelemetrySubscriptionsResponse {
    const { clock, random, bytesMax } = this.options;
    const id = instanceId === ZERO_UUID ? randomUuid(random) : instanceId;
    const instance = this.instanceOf(id, clientId, client);
    const { wanted, lastAskedMs, lastPushedMs } = instance;
    const nowMs = clock.monotonic();
    if (nowMs - Math.max(lastAskedMs, lastPushedMs) < wanted.intervalMs) throw tooSoon(id);
    instance.lastAskedMs = nowMs;
    return {
      clientInstanceId: id,
      subscriptionId: wanted.subscriptionId,
      acceptedCompressionTypes: [ZSTD, LZ4, GZIP, SNAPPY],
      pushIntervalMs: wanted.intervalMs,
      telemetryMaxBytes: bytesMax(),
      deltaTemporality: true,
      requestedMetrics: wanted.metrics,
    };
  }

  /** Takes what a client pushes. Throws `KafkaError` as PushTelemetry answers it. */
  push(request: PushTelemetryRequest, clientId: string | null, client: Client): void {
    const { clientInstanceId: id, terminating, metrics } = request;
    if (id === ZERO_UUID) throw new KafkaError("INVALID_REQUEST", "The instance id is missing");
    const instance = this.instanceOf(id, clientId, client);
    try {
      this.requireAcceptable(request, instance);
    } finally {
      instance.isTerminating = terminating;
    }
    if (metrics.length > 0) instance.numbers = numbersIn(request);
  }

  private requireAcceptable(request: PushTelemetryRequest, instance: ClientInstance): void {
    const { subscriptionId, compressionType, metrics, terminating } = request;
    const { clock, bytesMax } = this.options;
    if (instance.isTerminating) {
      throw new KafkaError("INVALID_REQUEST", `Client ${instance.id} has said that it ends`);
    }
    const nowMs = clock.monotonic();
    // Clients push a random while after they have asked: that need not be a whole interval.
    const isFirst = instance.lastAskedMs > instance.lastPushedMs;
    const isDue = isFirst || nowMs - instance.lastPushedMs >= instance.wanted.intervalMs;
    if (isDue) instance.lastPushedMs = nowMs;
    else if (!terminating) throw tooSoon(instance.id);
    if (subscriptionId !== instance.wanted.subscriptionId) {
      throw new KafkaError("UNKNOWN_SUBSCRIPTION_ID");
    }
    if (compressionType < 0 || compressionType > MAX_COMPRESSION_ID) {
      throw new KafkaError("UNSUPPORTED_COMPRESSION_TYPE");
    }
    if (metrics.length > bytesMax()) throw new KafkaError("TELEMETRY_TOO_LARGE");
  }

  /** The clients that were heard of lately. */
  get all(): ClientInstance[] {
    const nowMs = this.options.clock.monotonic();
    for (const [id, { lastAskedMs, lastPushedMs, wanted }] of this.instances) {
      const keptMs = Math.max(KEPT_MS_MIN, wanted.intervalMs * INTERVALS_KEPT);
      if (nowMs - Math.max(lastAskedMs, lastPushedMs) > keptMs) this.instances.delete(id);
    }
    return [...this.instances.values()];
  }
}

function tooSoon(id: string): KafkaError {
  return new KafkaError(
    "THROTTLING_QUOTA_EXCEEDED",
    `Client ${id} has asked or pushed before its interval was over`,
  );
}

/** Of each kept number the largest. Throws INVALID_RECORD for bytes that are none of theirs. */
function numbersIn({ metrics, compressionType }: PushTelemetryRequest): Map<KeptName, number> {
  const numbers = new Map<KeptName, number>();
  try {
    const bytes = decompress(compressionType as CompressionId, metrics, METRICS_BYTES_MAX);
    readMetrics(bytes, (metric, value) => {
      const name = keptNameOf(metric);
      if (name !== null) numbers.set(name, Math.max(value, numbers.get(name) ?? -Infinity));
    });
  } catch (error) {
    if (!(error instanceof DecompressError || error instanceof OtlpError)) throw error;
    throw new KafkaError("INVALID_RECORD", `The metrics cannot be read: ${error.message}`);
  }
  return numbers;
}
