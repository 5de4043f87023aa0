/**
 * Caches the descriptions of plugins. Every caller may request them, and each needs a worker process, so
 * they are loaded one at a time to leave the node's other job slots for validations.
 */
import { LRUCache } from "lru-cache";
import type { Clock } from "../../../lib/async/clock.ts";
import { SerialQueue } from "../../../lib/async/serial_queue.ts";
import { KafkaError } from "../../../protocol/errors.ts";

/** A plugin that is installed or changed is described correctly after this long. */
const AGE_MS_MAX = 10_000;
const ENTRIES_MAX = 256;
const PENDING_LOADS_MAX = 64;

export class DescriptionCache {
  private readonly loaded = new LRUCache<string, { value: unknown; expiresMs: number }>({
    max: ENTRIES_MAX,
  });
  private readonly pending = new Map<string, Promise<unknown>>();
  private readonly loads = new SerialQueue();

  constructor(private readonly clock: Clock) {}

  /** Rejects as `load` does, or with REQUEST_TIMED_OUT if too many loads are waiting. */
  async get(key: string, load: () => Promise<unknown>): Promise<unknown> {
    const cached = this.loaded.get(key);
    if (cached !== undefined && this.clock.monotonic() < cached.expiresMs) return cached.value;
    if (this.pending.has(key)) return await this.pending.get(key);
    if (this.pending.size === PENDING_LOADS_MAX) {
      const message = `More than ${PENDING_LOADS_MAX} plugins are being described. Retry later.`;
      throw new KafkaError("REQUEST_TIMED_OUT", message);
    }
    const loading = this.loads.run(load);
    this.pending.set(key, loading);
    try {
      const value = await loading;
      this.loaded.set(key, { value, expiresMs: this.clock.monotonic() + AGE_MS_MAX });
      return value;
    } finally {
      this.pending.delete(key);
    }
  }
}
