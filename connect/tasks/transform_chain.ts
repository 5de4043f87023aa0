/** A connector's transforms, with their predicates (KIP-66, KIP-585). */
import { parseConfig } from "../config/config_def.ts";
import { ConfigError } from "../data/errors.ts";
import type { ConnectRecord } from "../data/record.ts";
import type { Transformation } from "../plugins/plugin.ts";
import { COMMON_CONFIG, TRANSFORM_CONFIG } from "./config/connector_config.ts";
import { BadRecord, type ErrorPolicy, type Slot, type Stage } from "./error_policy.ts";
import { loadPlugin } from "./load_plugin.ts";
import type { TaskOptions } from "./task.ts";

type Predicate = (record: ConnectRecord) => boolean;

interface Step {
  readonly stage: Stage;
  readonly transformation: Transformation;
  readonly appliesTo: Predicate;
}

async function loadPredicate(options: TaskOptions, prefix: string): Promise<Predicate> {
  const { config } = options;
  const keys = { predicate: `${prefix}predicate`, negate: `${prefix}negate` };
  const alias = config[keys.predicate]?.trim();
  if (!alias) {
    if (config[keys.negate] === undefined) return () => true;
    const message = `Config '${keys.negate}' was provided but there is no config ` +
      `'${keys.predicate}' defining a predicate to be negated.`;
    throw new ConfigError(keys.negate, message);
  }
  const isNegated = parseConfig({ [keys.negate]: TRANSFORM_CONFIG.negate }, config)[keys.negate];
  const { instance: test } = await loadPlugin(
    options,
    { type: "predicate", classKey: `predicates.${alias}.type`, prefix: `predicates.${alias}.` },
    (plugin, { type: _, ...own }) => plugin.create(own),
  );
  return (record) => test(record) !== isNegated;
}

export class TransformChain {
  private readonly steps: Step[] = [];

  constructor(private readonly errors: ErrorPolicy) {}

  /** Call `close` even if this throws. */
  async load(options: TaskOptions): Promise<void> {
    for (const alias of parseConfig(COMMON_CONFIG, options.config).transforms) {
      const label = `transforms.${alias}`;
      const appliesTo = await loadPredicate(options, `${label}.`);
      const { className, instance } = await loadPlugin(
        options,
        { type: "transformation", classKey: `${label}.type`, prefix: `${label}.` },
        (plugin, { type: _, predicate: _predicate, negate: _negate, ...own }) =>
          plugin.create(own, options.context),
      );
      const stage = { name: "TRANSFORMATION", className, label } as const;
      this.steps.push({ stage, transformation: instance, appliesTo });
    }
  }

  /** Replaces each record with its result. Throws like `ErrorPolicy.apply`. */
  async apply(slots: Slot<ConnectRecord>[]): Promise<void> {
    for (const step of this.steps) {
      const { stage, transformation, appliesTo } = step;
      if (transformation.applyAll !== undefined) await this.applyAll(step, slots);
      else {
        const apply = (record: ConnectRecord) =>
          appliesTo(record) ? transformation.apply(record) : record;
        await this.errors.apply(stage, slots, apply);
      }
    }
  }

  private async applyAll(step: Step, slots: Slot<ConnectRecord>[]): Promise<void> {
    const { stage, transformation, appliesTo } = step;
    const indexes: number[] = [];
    await this.errors.apply(stage, slots, (record, index) => {
      if (appliesTo(record)) indexes.push(index);
      return record;
    });
    if (indexes.length === 0) return;
    const records = indexes.map((index) => slots[index] as ConnectRecord);
    const run = () => transformation.applyAll!(records);
    const results = await run().catch((error) => this.errors.recover(stage, error, run));
    // A failure of the whole call does not identify a bad record, so none may be skipped.
    if (results instanceof BadRecord) throw results.error;
    if (results.length !== records.length) {
      throw new Error(
        `${stage.label} returned ${results.length} results for ${records.length} records`,
      );
    }
    for (const [i, result] of results.entries()) {
      slots[indexes[i]] = result instanceof Error
        ? await this.errors.recover(stage, result, () => transformation.apply(records[i]))
        : result;
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.steps.map(({ transformation }) => transformation.close?.()));
  }
}
