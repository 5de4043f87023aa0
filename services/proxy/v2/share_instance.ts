/**
 * A share consumer that stays on the node between HTTP requests. Each delivery gets a receipt, so that a late
 * acknowledgement cannot affect a later delivery of the same record.
 */
import type { ConsumerRecord } from "../../../client/consumer/consumer.ts";
import {
  AcknowledgementError,
  type AcknowledgeType,
  type AcquiredRecord,
} from "../../../client/share/acquired_record.ts";
import { ShareConsumer } from "../../../client/share/share_consumer.ts";
import { type Mask, masksForRole } from "../../../config/mask_fields.ts";
import { withCopies } from "../../../config/topic/mask_sources.ts";
import { SerialQueue } from "../../../lib/async/serial_queue.ts";
import type { Caller, ServiceHost } from "../../host.ts";
import { HttpError, httpErrorOf } from "../http/errors.ts";
import {
  bytesOf,
  type Convert,
  RECORDS_PER_SLICE,
  requireUnmaskedOrigin,
  RESPONSE_BYTES_MAX,
} from "./consumer_instance.ts";
import type { Format } from "./media_types.ts";

/** The maximum number of records that an instance has returned and that are still locked. */
export const HELD_RECORDS_MAX = 10_000;

/** How long deleting an instance waits for the brokers. */
const CLOSE_TIMEOUT_MS = 2_000;

const NOT_HELD_CODE = 40904;
const OUTCOME_UNKNOWN_CODE = 50003;
const FORBIDDEN_STATUS = 403;

export interface ShareSettings {
  readonly format: Format;
  readonly topics: readonly string[];
}

export interface ShareInstanceOptions {
  readonly serviceHost: ServiceHost;
  readonly caller: Caller;
  readonly groupId: string;
  readonly settings: ShareSettings;
}

export interface ReceiveLimits {
  readonly waitMs: number;
  readonly recordsMax: number;
  /** Aborted if the client has disconnected. */
  readonly signal: AbortSignal;
}

export interface ReceiptResult {
  readonly receipt: string;
  readonly lock_timeout_ms?: number;
  readonly error_code: number | null;
  readonly error: string | null;
}

const NO_ERROR = { error_code: null, error: null };

function codeOf({ outcome, cause }: AcknowledgementError): number {
  if (outcome === "unknown") return OUTCOME_UNKNOWN_CODE;
  const error = httpErrorOf(cause);
  return error?.status === FORBIDDEN_STATUS ? error.code : NOT_HELD_CODE;
}

export class ShareInstance implements AsyncDisposable {
  private readonly consumer: ShareConsumer;
  private readonly masks: readonly Mask[];
  private readonly receives = new SerialQueue();
  /** Ends the latest receive request. */
  private latestReceive = new AbortController();
  private readonly byReceipt = new Map<string, AcquiredRecord>();
  private readonly receipts = new Map<AcquiredRecord, string>();
  private deliveries = 0;
  /** The time of the last request to this instance, on the monotonic clock. */
  lastUsedMs: number;

  constructor(private readonly options: ShareInstanceOptions) {
    const { serviceHost, caller, groupId, settings: { topics } } = options;
    this.masks = withCopies(
      masksForRole(serviceHost.config, caller.role),
      () => serviceHost.maskSources,
    );
    this.consumer = new ShareConsumer({
      openCluster: () => serviceHost.clientOf(caller),
      groupId,
      topics,
      clock: serviceHost.clock,
      fetchesInTurn: true,
      onLockLost: (record) => this.dropReceipt(record),
    });
    this.lastUsedMs = serviceHost.clock.monotonic();
  }

  get caller(): Caller {
    return this.options.caller;
  }

  get settings(): ShareSettings {
    return this.options.settings;
  }

  /** A newer request ends this one without records, because the client may have abandoned it. */
  receive(convert: Convert<unknown>, limits: ReceiveLimits): Promise<object[]> {
    this.latestReceive.abort();
    const request = this.latestReceive = new AbortController();
    const { signal } = request;
    if (limits.signal.aborted) request.abort();
    limits.signal.addEventListener("abort", () => request.abort());
    return this.receives.run(async () => {
      if (signal.aborted) return [];
      const recordsMax = Math.min(limits.recordsMax, this.capacity());
      await this.requireAccess();
      if (signal.aborted) return [];
      const records = await this.consumer.receive({ ...limits, recordsMax, signal });
      try {
        // A share session on another node, and the consumer's buffer, can outlive an ACL.
        if (records.length > 0) await this.requireAccess();
        return signal.aborted ? [] : await this.deliver(records, convert);
      } finally {
        this.consumer.requeue(records.filter((record) => !this.receipts.has(record)));
      }
    });
  }

  private capacity(): number {
    if (this.byReceipt.size < HELD_RECORDS_MAX) return HELD_RECORDS_MAX - this.byReceipt.size;
    throw new HttpError(
      429,
      42901,
      `This instance holds the maximum of ${HELD_RECORDS_MAX} records. Acknowledge some first.`,
    );
  }

  private async requireAccess(): Promise<void> {
    const { serviceHost, caller, settings: { topics } } = this.options;
    await Promise.all(topics.map((topic) => serviceHost.requireAccess(caller, topic)));
  }

  /** Issues receipts for the records that fit in one response. */
  private async deliver(records: readonly AcquiredRecord[], convert: Convert<unknown>) {
    const converted = new Map<AcquiredRecord, object>();
    let bytes = 0;
    for (const record of records) {
      bytes += bytesOf(record);
      if (converted.size > 0 && bytes > RESPONSE_BYTES_MAX) break;
      converted.set(record, await this.convert(record, convert));
      if (converted.size % RECORDS_PER_SLICE === 0) {
        await this.options.serviceHost.scheduler.yield();
      }
    }
    return [...converted].filter(([record]) => record.isHeld).map(([record, data]) => {
      const receipt = `${this.consumer.memberId}.${++this.deliveries}`;
      this.byReceipt.set(receipt, record);
      this.receipts.set(record, receipt);
      this.consumer.dropData(record);
      const lock = { receipt, lock_timeout_ms: this.remainingMs(record) };
      return { ...data, delivery_count: record.deliveryCount, ...lock };
    });
  }

  /** A record that cannot be converted is returned without its data, so that the client can reject it. */
  private async convert(acquired: ConsumerRecord, convert: Convert<unknown>): Promise<object> {
    const { topic, partition, record: { offset } } = acquired;
    try {
      requireUnmaskedOrigin(this.masks, acquired);
      return { ...await convert(acquired) as object, ...NO_ERROR };
    } catch (thrown) {
      const error = httpErrorOf(thrown);
      if (error === null) throw thrown;
      const failure = { error_code: error.code, error: error.message };
      return { topic, key: null, value: null, partition, offset, ...failure };
    }
  }

  private remainingMs({ lockDeadlineMs }: AcquiredRecord): number {
    return Math.max(0, Math.floor(lockDeadlineMs - this.options.serviceHost.clock.monotonic()));
  }

  private dropReceipt(record: AcquiredRecord): void {
    this.byReceipt.delete(this.receipts.get(record) ?? "");
    this.receipts.delete(record);
  }

  /** Resolves with the broker's result. Concurrent calls share a request. */
  async acknowledge(receipt: string, type: AcknowledgeType): Promise<ReceiptResult> {
    const record = this.byReceipt.get(receipt);
    if (record === undefined) {
      const error = "This instance does not hold the record: it was already acknowledged, its " +
        "lock has expired or was lost, or the receipt is from another instance.";
      return { receipt, error_code: NOT_HELD_CODE, error };
    }
    if (type !== "renew") this.dropReceipt(record);
    try {
      await this.consumer.acknowledge(record, type);
    } catch (error) {
      if (!(error instanceof AcknowledgementError)) throw error;
      return { receipt, error_code: codeOf(error), error: error.message };
    }
    const lock = type === "renew" ? { lock_timeout_ms: this.remainingMs(record) } : {};
    return { receipt, ...lock, ...NO_ERROR };
  }

  /** Releases the records that were acquired but not returned, so that other members can have them. */
  dropBuffer(): Promise<void> {
    return this.consumer.releaseBuffered();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.latestReceive.abort();
    return this.consumer.close(CLOSE_TIMEOUT_MS);
  }
}
