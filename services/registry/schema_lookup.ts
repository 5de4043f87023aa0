/**
 * The registry's side of broker-side schema ID validation. The broker caches the valid uses that this
 * reports (`record_schemas.ts`), so each is checked again whenever the registry changes.
 */
import { KafkaError } from "../../protocol/errors.ts";
import {
  CACHED_INDEX_BYTES_MAX,
  type SchemaListener,
  type SchemaLookup,
  type SchemaQuery,
  type SchemaVerdict,
} from "../host.ts";
import { RegistryError } from "./core/errors.ts";
import { validateSchemaUse } from "./core/schema_use.ts";
import type { Registry, RegistryView } from "./registry.ts";

/** The maximum number of uses that the broker caches. Beyond it, the oldest is evicted. */
const CACHED_USES_MAX = 50_000;

const WITHDRAWN: SchemaVerdict = {
  isValid: false,
  isCacheable: false,
  isRetriable: true,
  message: "The schema must be looked up again",
};

function keyOf({ topic, isKey, strategy, marked }: SchemaQuery, isCacheable: boolean): string {
  const indexes = isCacheable ? null : marked!.data.toHex();
  return JSON.stringify([topic, isKey, strategy, marked!.mark, indexes]);
}

export class RegistrySchemaLookup implements SchemaLookup {
  private readonly cached = new Map<string, { query: SchemaQuery; isCacheable: boolean }>();
  private isRecheckQueued = false;

  constructor(private readonly registry: Registry, private readonly listener: SchemaListener) {
    registry.onChange.add(() => this.queueRecheck());
  }

  async check(queries: readonly SchemaQuery[]): Promise<SchemaVerdict[]> {
    const validate = (view: RegistryView) => queries.map((query) => this.validate(view, query));
    try {
      const verdicts = await this.registry.read(validate);
      return verdicts.some((verdict) => !verdict.isValid && verdict.isRetriable)
        ? await this.registry.readLatest(validate)
        : verdicts;
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      // This error code guarantees that nothing was appended, so producers retry.
      throw new KafkaError("NOT_ENOUGH_REPLICAS", `Failed to read schemas: ${error.message}`);
    }
  }

  /** Reports a valid use immediately, so that the report cannot overtake its later withdrawal. */
  private validate(view: RegistryView, query: SchemaQuery): SchemaVerdict {
    const verdict = validateSchemaUse(view, query.marked, query);
    if (!verdict.isValid) return verdict;
    const { isCacheable } = verdict;
    if (!isCacheable && query.marked!.data.length > CACHED_INDEX_BYTES_MAX) return verdict;
    this.cached.set(keyOf(query, isCacheable), { query, isCacheable });
    this.listener(query, verdict);
    if (this.cached.size > CACHED_USES_MAX) this.withdraw(this.cached.keys().next().value!);
    return verdict;
  }

  private withdraw(key: string): void {
    const { query, isCacheable } = this.cached.get(key)!;
    this.cached.delete(key);
    this.listener(query, { ...WITHDRAWN, isCacheable });
  }

  /** The microtask runs before the response to the request that deleted a schema is sent. */
  private queueRecheck(): void {
    if (this.isRecheckQueued || this.cached.size === 0) return;
    this.isRecheckQueued = true;
    queueMicrotask(() => {
      this.isRecheckQueued = false;
      for (const [key, { query, isCacheable }] of this.cached) {
        if (!this.isStillValid(query, isCacheable)) this.withdraw(key);
      }
    });
  }

  private isStillValid(query: SchemaQuery, isCacheable: boolean): boolean {
    const view = this.registry.currentView;
    try {
      const verdict = view && validateSchemaUse(view, query.marked, query);
      return verdict !== null && verdict.isValid && verdict.isCacheable === isCacheable;
    } catch {
      // The next batch repeats the lookup, which reports the error.
      return false;
    }
  }

  close(): void {
    this.cached.clear();
  }
}
