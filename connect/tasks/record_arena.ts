/**
 * Stores buffered records in reused buffers and objects. New ones would survive until the commit, and V8 would
 * then need a full garbage collection every few thousand records to free them.
 */
import type { ProducerRecord } from "../../client/producer/transactional_producer.ts";

const SLAB_BYTES = 128 * 1024;

/** A larger record is not copied, so that at most half of a slab is wasted. */
const COPIED_BYTES_MAX = SLAB_BYTES / 2;

const NULL_LENGTH = -1;

/** Its key and value are getters, because a view needs more memory than the rest of the record. */
class StoredRecord implements ProducerRecord {
  topic = "";
  partition: ProducerRecord["partition"] = null;
  timestamp = 0;
  headers: ProducerRecord["headers"] = undefined;
  private valueStart = 0;
  private keyLength = NULL_LENGTH;
  private valueLength = NULL_LENGTH;

  constructor(private readonly bytes: Uint8Array) {}

  /** Copies the key and value to `start`, and returns their end. */
  assign(
    { topic, partition, timestamp, key, value, headers }: ProducerRecord,
    start: number,
  ): number {
    this.topic = topic;
    this.partition = partition;
    this.timestamp = timestamp;
    this.headers = headers;
    this.valueStart = start + (key?.length ?? 0);
    this.keyLength = key?.length ?? NULL_LENGTH;
    this.valueLength = value?.length ?? NULL_LENGTH;
    if (key != null) this.bytes.set(key, start);
    if (value != null) this.bytes.set(value, this.valueStart);
    return this.valueStart + (value?.length ?? 0);
  }

  get key(): Uint8Array | null {
    const { bytes, valueStart, keyLength } = this;
    return keyLength === NULL_LENGTH ? null : bytes.subarray(valueStart - keyLength, valueStart);
  }

  get value(): Uint8Array | null {
    const { bytes, valueStart, valueLength } = this;
    return valueLength === NULL_LENGTH
      ? null
      : bytes.subarray(valueStart, valueStart + valueLength);
  }
}

class Slab {
  private readonly bytes = new Uint8Array(SLAB_BYTES);
  private readonly records: StoredRecord[] = [];
  private count = 0;
  position = 0;

  add(record: ProducerRecord): ProducerRecord {
    const stored = this.records[this.count++] ??= new StoredRecord(this.bytes);
    this.position = stored.assign(record, this.position);
    return stored;
  }

  clear(): void {
    // Headers can be large.
    for (const record of this.records) record.headers = undefined;
    this.count = this.position = 0;
  }
}

export class RecordArena {
  private free: Slab[] = [];
  private used: Slab[] = [];

  copy(record: ProducerRecord): ProducerRecord {
    const length = (record.key?.length ?? 0) + (record.value?.length ?? 0);
    if (length > COPIED_BYTES_MAX) return record;
    let slab = this.used.at(-1);
    if (slab === undefined || slab.position + length > SLAB_BYTES) {
      this.used.push(slab = this.free.pop() ?? new Slab());
    }
    return slab.add(record);
  }

  /** Returns a function that releases all copies since the last call. They must not be used afterward. */
  seal(): () => void {
    const { used } = this;
    this.used = [];
    return () => {
      for (const slab of used) slab.clear();
      // The number of free slabs follows the load, so a quiet task holds few.
      this.free = [...used, ...this.free.slice(0, used.length)];
    };
  }
}
