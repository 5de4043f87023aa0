/** A schema registry: what `_schemas` holds, and changes of it that any node may make. */
import type { ServiceHost } from "../host.ts";
import { mayPass } from "../../client/cluster.ts";
import { OneAtATime } from "../../lib/async/serial_queue.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { auditChanges, type ChangeAudit } from "./audit.ts";
import { RegistryError, schemaTooLarge, storeFailed, timedOut } from "./core/errors.ts";
import { SchemaParser } from "./core/parsing.ts";
import { type Change, decodeChange, encodeChange } from "./core/records.ts";
import type { Decision } from "./core/registering.ts";
import type { RegistryState } from "./core/state.ts";
import { parserOf, withParsers } from "./schemas/parsers.ts";
import {
  type SchemasReader,
  type SchemasRecord,
  SchemasTopic,
  type SchemasTopicOptions,
} from "./store/schemas_topic.ts";
import { requireSafeWrite, StateWithFirstId } from "./store/write_safety.ts";

/** How often a decision is made anew since another node was faster. */
const ATTEMPTS_MAX = 50;

const NOT_FOUND = 404;

export interface RegistryView {
  readonly state: RegistryState;
  readonly parser: SchemaParser;
}

export type RegistryOptions = Omit<SchemasTopicOptions, "reader">;

export class Registry implements SchemasReader {
  private view = emptyView();
  private readonly topic: SchemasTopic;
  private readonly changes = new OneAtATime();
  private isRead = false;
  /** Whether what others write is read as it comes: not while there is no topic. */
  private isFollowed = false;
  /** Another number after each change of what is known. */
  edition = 0;

  constructor(private readonly options: RegistryOptions) {
    this.topic = new SchemasTopic({ ...options, reader: this });
  }

  /** Of the topic's reader. */
  apply(record: SchemasRecord, timestampMs: number): void {
    this.edition++;
    try {
      const change = decodeChange(record);
      if (change !== null) this.view.state.apply(change, timestampMs);
    } catch (error) {
      // Whatever is wrong with one record, those after it count.
      this.options.logger.warn("a record of _schemas is passed over", {
        reason: error instanceof Error ? error.message : String(error),
        key: record.key,
      });
    }
  }

  /** Of the topic's reader. */
  reset(): void {
    this.edition++;
    this.view = emptyView();
    this.isFollowed = false;
  }

  /** What is known at once, without asking whether there is more; null until all was read once. */
  get now(): RegistryView | null {
    return this.isRead ? this.view : null;
  }

  /** Answers from what is known; where that is not found, from all that is written by now. */
  async read<T>(answer: (view: RegistryView) => T): Promise<T> {
    if (!this.isFollowed) await this.catchUp();
    try {
      return await withParsers(() => answer(this.view));
    } catch (error) {
      if (!(error instanceof RegistryError) || error.status !== NOT_FOUND) throw error;
      return await this.readAll(answer);
    }
  }

  /** Answers from all that is written by now. */
  async readAll<T>(answer: (view: RegistryView) => T): Promise<T> {
    await this.catchUp();
    return await withParsers(() => answer(this.view));
  }

  /** Decides by all that is written, and answers once the records are written and applied here. */
  change<T>(decide: (view: RegistryView) => Decision<T>, audit?: ChangeAudit): Promise<T> {
    return this.changes.run(async () => {
      await this.catchUp();
      for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        const status = await storing(this.topic.status());
        const [{ changes, answer }, newest] = await withParsers(() => {
          const { state } = this.view;
          state.firstId = status?.configs?.firstId ?? 0;
          const decision = decide(this.view);
          if (status !== null) requireSafeWrite(decision.changes, state, status);
          return [decision, this.topic.newest] as const;
        });
        if (changes.length === 0) return answer;
        if (await this.append(changes, newest, audit)) return answer;
      }
      throw timedOut("Other nodes change the registry all the time; try again");
    });
  }

  /** Returns false if another node wrote first, so that the changes have no effect. */
  private async append(
    changes: readonly Change[],
    newest: SchemasTopic["newest"],
    audit?: ChangeAudit,
  ): Promise<boolean> {
    try {
      const isApplied = await storing(this.topic.append(changes.map(encodeChange), newest));
      if (isApplied && audit !== undefined) auditChanges(audit, changes, null);
      return isApplied;
    } catch (error) {
      // The records may have been written all the same.
      if (audit !== undefined) auditChanges(audit, changes, error);
      throw error;
    }
  }

  private async catchUp(): Promise<void> {
    this.isFollowed = await storing(this.topic.caughtUp());
    this.isRead = true;
  }

  close(): void {
    this.topic.close();
  }
}

function emptyView(): RegistryView & { readonly state: StateWithFirstId } {
  const state = new StateWithFirstId();
  return { state, parser: new SchemaParser(state, parserOf) };
}

/** Says errors of Kafka in the registry's codes. */
async function storing<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (!(error instanceof KafkaError)) {
      if (mayPass(error)) throw storeFailed(`_schemas cannot be reached: ${error.message}`);
      throw error;
    }
    if (error.errorName === "MESSAGE_TOO_LARGE" || error.errorName === "RECORD_LIST_TOO_LARGE") {
      throw schemaTooLarge("Register operation failed because schema is too large");
    }
    if (error.errorName === "REQUEST_TIMED_OUT") throw timedOut(error.message);
    throw storeFailed(`_schemas: ${error.message}`);
  }
}

const registries = new WeakMap<ServiceHost, Registry>();

/** The one registry of a node. It reads nothing before it is asked something. */
export function sharedRegistry(surface: ServiceHost): Registry {
  let registry = registries.get(surface);
  if (registry === undefined) {
    const { clock, pacer, logger, config } = surface;
    registry = new Registry({
      connect: () => surface.ownClient("schema-registry"),
      clock,
      pacer,
      logger,
      replicationFactor: config.number("offsets.topic.replication.factor"),
    });
    registries.set(surface, registry);
    surface.share(registry);
  }
  return registry;
}
