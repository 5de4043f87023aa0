/** Follows the config topic, and orders the writes of all nodes by compare-and-swap (ADR 9). */
import {
  type SequencedReader,
  SequencedTopic,
  type SequencedTopicOptions,
  type TextRecord,
} from "../../client/sequenced_topic.ts";
import { Listeners } from "../../lib/async/listeners.ts";
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import { KafkaError } from "../../protocol/errors.ts";
import {
  changeRecord,
  connectorNameOf,
  connectorRecord,
  decodeConnector,
} from "./config_records.ts";
import type { Connectors, StoredConnector } from "./connector.ts";
import { CONNECT_CONFIGS_TOPIC } from "../../config/internal_topics.ts";
import { UnreadableRecordError } from "./versioned_json.ts";

/** "connec" in ASCII. */
const PRODUCER_ID = 0x636f6e6e6563;
const RECORD_BYTES_MAX = 1_000_000;
/** The maximum number of attempts for a change that conflicts with writes from other nodes. */
const ATTEMPTS_MAX = 50;

export type ConfigStoreOptions = Omit<SequencedTopicOptions, "reader">;

export interface StartOffsets {
  readonly latest: number;
  /** Null if there is none, or if an earlier version wrote the latest. */
  readonly previous: number | null;
}

export class ConfigStore {
  private readonly state = new Map<string, StoredConnector>();
  private readonly failures = new Map<string, string>();
  private readonly offsets = new WeakMap<StoredConnector, number>();
  private readonly topic: SequencedTopic;
  private readonly changes = new SerialQueue();
  /** Emitted after each change of `connectors`, including those of a replay. */
  readonly onChange = new Listeners<[]>();

  constructor(private readonly options: ConfigStoreOptions) {
    const reader: SequencedReader = {
      apply: (record, _timestampMs, offset) => this.apply(record, offset),
      reset: () => this.reset(),
    };
    this.topic = new SequencedTopic({
      name: CONNECT_CONFIGS_TOPIC,
      contents: "connector configs",
      producerId: PRODUCER_ID,
      recordBytesMax: RECORD_BYTES_MAX,
      configs: { "cleanup.policy": "compact" },
    }, { ...options, reader });
  }

  /** The state so far. It is complete only after `catchUp`. An unchanged connector keeps its identity. */
  get connectors(): Connectors {
    return this.state;
  }

  /** Returns where the last two records that started tasks of one of `connectors` are in the topic. */
  startsOf(connector: StoredConnector): StartOffsets {
    const { latest, previous } = connector.starts ?? {};
    return { latest: latest ?? this.offsets.get(connector)!, previous: previous ?? null };
  }

  private withStarts(next: StoredConnector, holdOffset: number): StoredConnector {
    const current = this.state.get(next.name);
    if (current?.id !== next.id) return next;
    const { latest, previous } = this.startsOf(current);
    const isStart = next.generation !== current.generation && latest >= holdOffset;
    return { ...next, starts: isStart ? { latest: null, previous: latest } : { latest, previous } };
  }

  /** The reason for each connector whose record this node cannot read. They are not in `connectors`. */
  get unreadable(): ReadonlyMap<string, string> {
    return this.failures;
  }

  /**
   * Reads to the end of the topic, and follows it from then on. Resolves to false, and creates nothing,
   * if the topic does not exist. Throws `KafkaError` and `ConnectionError`.
   */
  catchUp(): Promise<boolean> {
    return this.topic.catchUp();
  }

  /**
   * Stores the connector that `compute` returns for the latest state, or deletes it for null. `compute`
   * runs again if another node writes first, and may throw to abort. Nothing is written if it returns the
   * current connector or undefined.
   * @param holdOffset A connector whose latest start is before this offset stays held (ADR 89).
   */
  change<T extends StoredConnector | null | undefined>(
    name: string,
    compute: (all: Connectors) => T,
    holdOffset = 0,
  ): Promise<T> {
    return this.changes.run(async () => {
      for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        await this.catchUp();
        const sequence = this.topic.lastSequence;
        const next = compute(this.state);
        const isUnchanged = next === (this.state.get(name) ?? null) && !this.failures.has(name);
        if (next === undefined || isUnchanged) return next;
        const stored = next && this.withStarts(next, holdOffset);
        const records = [connectorRecord(name, stored), changeRecord(crypto.randomUUID())];
        if (await this.topic.append(records, sequence)) return next;
      }
      throw new KafkaError(
        "REQUEST_TIMED_OUT",
        `The write to ${CONNECT_CONFIGS_TOPIC} conflicted with other writes ${ATTEMPTS_MAX} times; retry it`,
      );
    });
  }

  private apply(record: TextRecord, offset: number): void {
    const name = connectorNameOf(record);
    if (name === null) return;
    this.failures.delete(name);
    try {
      if (record.value === null) this.state.delete(name);
      else {
        const connector = decodeConnector(name, record.value);
        this.state.set(name, connector);
        this.offsets.set(connector, offset);
      }
    } catch (error) {
      if (!(error instanceof UnreadableRecordError)) throw error;
      // Compaction will remove the previous record, so a node must not depend on it.
      this.state.delete(name);
      this.failures.set(name, `Failed to read the config of connector ${name}: ${error.message}`);
      this.options.logger.error("failed to read connector config", {
        connector: name,
        error: error.message,
      });
    }
    this.onChange.emit();
  }

  private reset(): void {
    this.state.clear();
    this.failures.clear();
    this.onChange.emit();
  }

  close(): void {
    this.topic.close();
  }
}
