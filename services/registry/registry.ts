/** The schema registry: an in-memory view of `_schemas`, to which any node can write. */
import type {
  SequencedReader,
  SequencedTopicOptions,
  TextRecord,
} from "../../client/sequenced_topic.ts";
import { sumOf } from "../../lib/collections/sum.ts";
import { messageOf } from "../../lib/error_message.ts";
import type { ServiceHost } from "../host.ts";
import { isRetriableError } from "../../client/cluster.ts";
import { Listeners } from "../../lib/async/listeners.ts";
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import { type BudgetUsage, raiseLimit } from "../../lib/budget_usage.ts";
import type { Random } from "../../lib/random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { isReadOnlyMirrorError } from "../../protocol/read_only_mirror.ts";
import { auditChanges, type ChangeAudit } from "./audit.ts";
import {
  notPermitted,
  RegistryError,
  schemaTooLarge,
  storeFailed,
  timedOut,
} from "./core/errors.ts";
import { SchemaParser } from "./core/parsing.ts";
import { type Change, decodeChange, encodeChange } from "./core/records.ts";
import type { RegistryResult } from "./core/registering.ts";
import { SchemaCache } from "./core/schema_cache.ts";
import type { RegistryState } from "./core/state.ts";
import { ScanPendingError, VersionScans } from "./core/version_scans.ts";
import { parserOf, withParsers } from "./schemas/parsers.ts";
import { IdRecorder } from "./store/id_recorder.ts";
import { SchemasTopic } from "./store/schemas_topic.ts";
import { assignedId, requireSafeWrite, StateWithReservedIds } from "./store/write_safety.ts";

const REGISTRY_LIMIT_KEY = "takhin.registry.state.max.bytes";
const LIMIT_REMEDY = `Permanently delete unused subjects, or ${raiseLimit(REGISTRY_LIMIT_KEY)}.`;

/** The maximum number of attempts for a change that conflicts with writes from other nodes. */
const ATTEMPTS_MAX = 50;

const NOT_FOUND = 404;

export interface RegistryView {
  readonly state: RegistryState;
  readonly parser: SchemaParser;
}

/** The view for one operation. It is replaced if the state is reset while the operation runs. */
interface OperationView extends RegistryView {
  readonly state: StateWithReservedIds;
}

/** Runs `compute` synchronously on the current state, as often as needed to get a result. */
type Operation = <T>(compute: (view: OperationView) => T) => Promise<T>;

export interface RegistryOptions extends Omit<SequencedTopicOptions, "reader"> {
  /** The limit of `RegistryState.bytes` (default: none). */
  readonly stateBytesMax?: () => number;
  readonly random?: Random;
}

export class Registry implements SequencedReader {
  private state = new StateWithReservedIds();
  private cache = new SchemaCache(this.state);
  private readonly topic: SchemasTopic;
  private readonly idRecorder: IdRecorder;
  private readonly changes = new SerialQueue();
  private isLoaded = false;
  /** Whether the topic is being tailed. False while the topic does not exist. */
  private isTailing = false;
  /** Emitted just before each state change. */
  readonly onChange = new Listeners<[]>();

  constructor(private readonly options: RegistryOptions) {
    this.topic = new SchemasTopic({ ...options, reader: this });
    this.idRecorder = new IdRecorder(options);
  }

  /** Called by `SchemasTopic` for each record. */
  apply(record: TextRecord, timestampMs: number): void {
    this.onChange.emit();
    try {
      const change = decodeChange(record);
      if (change !== null) this.state.apply(change, timestampMs);
    } catch (error) {
      // One malformed record must not block the records after it.
      this.options.logger.warn("skipping malformed _schemas record", {
        reason: messageOf(error),
        key: record.key,
      });
    }
  }

  /** Called by `SchemasTopic` before it replays the log. */
  reset(): void {
    this.onChange.emit();
    this.state = new StateWithReservedIds();
    this.cache = new SchemaCache(this.state);
    this.isTailing = false;
  }

  private get bytesMax(): number {
    return this.options.stateBytesMax?.() ?? Infinity;
  }

  get budget(): BudgetUsage | null {
    if (!this.isLoaded) return null;
    return { name: "schemas", used: this.state.bytes, limit: this.bytesMax, remedy: LIMIT_REMEDY };
  }

  /** The current state, which may be stale. Null until the topic has been read to the end once. */
  get currentView(): RegistryView | null {
    if (!this.isLoaded) return null;
    return { state: this.state, parser: new SchemaParser(this.state, parserOf, this.cache) };
  }

  /** The runs of one operation share their parsed schemas and the progress of their scans. */
  private startOperation(): Operation {
    let view: OperationView | undefined;
    const currentView = () => {
      const { state, cache } = this;
      if (view?.state === state) return view;
      const scans = new VersionScans(this.options.scheduler);
      return view = { state, parser: new SchemaParser(state, parserOf, cache, scans) };
    };
    return (compute) =>
      withParsers(async () => {
        // `VersionScans` limits the number of restarts.
        for (;;) {
          try {
            return compute(currentView());
          } catch (error) {
            if (!(error instanceof ScanPendingError)) throw error;
            await error.finished;
          }
        }
      });
  }

  /**
   * Runs a query on the current state. If it fails with a 404, catches up with the log and retries.
   */
  async read<T>(query: (view: RegistryView) => T): Promise<T> {
    if (!this.isTailing) await this.catchUp();
    const run = this.startOperation();
    try {
      return await run(query);
    } catch (error) {
      if (!(error instanceof RegistryError) || error.status !== NOT_FOUND) throw error;
      await this.catchUp();
      return await run(query);
    }
  }

  /** Catches up with the log, then runs the query. */
  async readLatest<T>(query: (view: RegistryView) => T): Promise<T> {
    await this.catchUp();
    return await this.startOperation()(query);
  }

  /**
   * Computes a change from the latest state, and resolves once its records are written and applied
   * locally.
   */
  change<T>(
    computeChange: (view: RegistryView) => RegistryResult<T>,
    audit?: ChangeAudit,
  ): Promise<T> {
    return this.changes.run(async () => {
      await this.catchUp();
      const run = this.startOperation();
      for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        const status = await translateStoreErrors(this.topic.status());
        const [{ changes, response, isImport }, lastSequence, newId] = await run((view) => {
          const { state } = view;
          state.topicConfigs = status?.configs ?? null;
          state.random = this.options.random ?? state.random;
          const result = computeChange(view);
          if (status !== null) requireSafeWrite(result.changes, state, status, result.isImport);
          requireCapacity(result.changes, state, this.bytesMax);
          const newId = result.isImport ? 0 : assignedId(result.changes, state);
          return [result, this.topic.lastSequence, newId] as const;
        });
        if (status === null && changes.length > 0) {
          // Only the configs of the new topic show which IDs an earlier one used.
          await translateStoreErrors(
            isImport ? this.topic.create() : this.topic.createUnlessMirrored(),
          );
          await this.catchUp();
        } else if (changes.length === 0 || await this.append(changes, lastSequence, audit)) {
          const recorded = status?.configs?.usedIds;
          if (recorded) {
            await this.idRecorder.record(recorded, this.state.storedHighestIds(), newId);
          }
          return response;
        }
      }
      throw timedOut("Too many conflicting registry writes from other nodes; retry the request");
    });
  }

  /** Returns false if another node wrote first, so that the changes have no effect. */
  private async append(
    changes: readonly Change[],
    lastSequence: SchemasTopic["lastSequence"],
    audit?: ChangeAudit,
  ): Promise<boolean> {
    try {
      const isApplied = await translateStoreErrors(
        this.topic.append(changes.map(encodeChange), lastSequence),
      );
      if (isApplied && audit !== undefined) auditChanges(audit, changes, null);
      return isApplied;
    } catch (error) {
      // The records may have been written despite the error.
      if (audit !== undefined) auditChanges(audit, changes, error);
      throw error;
    }
  }

  private async catchUp(): Promise<void> {
    this.isTailing = await translateStoreErrors(this.topic.catchUp());
    this.isLoaded = true;
  }

  close(): void {
    this.topic.close();
    this.idRecorder.close();
  }
}

/** Translates Kafka errors into registry errors. */
async function translateStoreErrors<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (!(error instanceof KafkaError)) {
      if (isRetriableError(error)) {
        throw storeFailed(`Failed to access the _schemas topic: ${error.message}`);
      }
      throw error;
    }
    if (error.errorName === "MESSAGE_TOO_LARGE" || error.errorName === "RECORD_LIST_TOO_LARGE") {
      throw schemaTooLarge();
    }
    // A mirror topic rejects writes until its promotion. Serializers would retry a 5xx status.
    if (isReadOnlyMirrorError(error)) {
      throw notPermitted(
        "The registry is read-only, because _schemas is a mirror topic. Make this change in the " +
          "source's registry. Promote _schemas last, once no client uses that registry.",
      );
    }
    if (error.errorName === "REQUEST_TIMED_OUT") throw timedOut(error.message);
    throw storeFailed(`_schemas: ${error.message}`);
  }
}

const registries = new WeakMap<ServiceHost, Registry>();

/** Returns the node's shared registry, which starts reading the topic on first use. */
export function sharedRegistry(serviceHost: ServiceHost): Registry {
  let registry = registries.get(serviceHost);
  if (registry === undefined) {
    const { clock, scheduler, logger, config } = serviceHost;
    registry = new Registry({
      connect: () => serviceHost.internalClient("schema-registry"),
      clock,
      scheduler,
      logger,
      stateBytesMax: () => config.number(REGISTRY_LIMIT_KEY),
      replicationFactor: () => config.number("offsets.topic.replication.factor"),
    });
    registries.set(serviceHost, registry);
    serviceHost.share(registry);
    serviceHost.reportBudget?.(() => registry!.budget);
  }
  return registry;
}

/**
 * Limits the size of the registry. Only growth is rejected, so a larger `_schemas` topic still loads.
 * Throws `RegistryError` if the changes would grow the state beyond `bytesMax`.
 */
function requireCapacity(
  changes: readonly Change[],
  state: RegistryState,
  bytesMax: number,
): void {
  const growth = sumOf(changes, (change) => state.growthOf(change));
  if (growth <= 0 || state.bytes + growth <= bytesMax) return;
  throw notPermitted(
    `The registry would take ${state.bytes + growth} bytes; the limit is ${bytesMax}. ` +
      LIMIT_REMEDY,
  );
}
