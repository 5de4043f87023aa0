/** Runs the built-in transformations and predicates, and reduces their results to what must match Java's. */
import { createHash } from "node:crypto";
import type { RawConfig } from "../../../../connect/config/config_def.ts";
import { checkValue } from "../../../../connect/data/check_value.ts";
import { ConfigError, DataError } from "../../../../connect/data/errors.ts";
import type { ConnectRecord } from "../../../../connect/data/record.ts";
import type { PluginContext } from "../../../../connect/plugins/plugin.ts";
import { TRANSFORM_ENTRIES } from "../../../../connect/transforms/entries.ts";
import { systemClock } from "../../../../lib/async/clock.ts";
import { type LogOutput, silentLog } from "../../../../lib/logging/log_output.ts";
import { encodeRecord } from "./encoding.ts";
import type { TransformCase } from "./random_data.ts";

/** Line N has the digest of Java's outcomes for seed N, or `rejected` if Takhin must reject the config. */
export const DIGESTS_FILE = "connect/transform_digests.txt";
export const RECORDED_CASES = 2000;

/** An encoded record, null if it was dropped, a predicate's result, or an error. */
export type Outcome = unknown[] | null | boolean | string;

/** The errors for configs that Java accepts, but that Takhin cannot run exactly or that can only fail. */
const DELIBERATE_REJECTION = /Takhin does not|has no group|Illegal group|timestamp\.format/;

/** The cases' two-digit years are far from the century boundary at this time and for years after it. */
const NOW_MS = Date.UTC(2026, 0, 1);

/** Creates a transformation or predicate. `name` is the end of its class name. */
export async function createPlugin(
  name: string,
  config: RawConfig,
  logger: LogOutput = silentLog,
): Promise<(record: ConnectRecord) => ConnectRecord | boolean | null> {
  const entry = TRANSFORM_ENTRIES.find(({ className }) => `.${className}`.endsWith(`.${name}`));
  const plugin = await entry?.load();
  if (plugin?.type === "predicate") return plugin.create(config);
  if (plugin?.type !== "transformation") throw new Error(`transformation ${name} not found`);
  const context = { clock: { ...systemClock, now: () => NOW_MS }, logger } as PluginContext;
  const transformation = plugin.create(config, context);
  return (record) => transformation.apply(record) as ConnectRecord | null;
}

function checkedOutcome(result: ConnectRecord | boolean | null): Outcome {
  if (result === null || typeof result === "boolean") return result;
  if (result.keySchema !== null && result.key !== null) checkValue(result.keySchema, result.key);
  if (result.valueSchema !== null && result.value !== null) {
    checkValue(result.valueSchema, result.value);
  }
  return encodeRecord(result);
}

/** Returns null if the config is rejected deliberately. */
export async function outcomesOf(
  { className, config, records }: TransformCase,
): Promise<Outcome[] | null> {
  let apply;
  try {
    apply = await createPlugin(className, config);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    if (DELIBERATE_REJECTION.test(error.message)) return null;
    return records.map(() => `invalid config: ${error.message}`);
  }
  return records.map((record) => {
    let result;
    try {
      result = apply(record);
    } catch (error) {
      if (!(error instanceof DataError)) throw error;
      return `bad record: ${error.message}`;
    }
    return checkedOutcome(result);
  });
}

/** Only the kind of an error must match. */
export function comparable(outcome: Outcome): string {
  return typeof outcome === "string" ? outcome.split(":")[0] : JSON.stringify(outcome);
}

export function digestOf(outcomes: readonly Outcome[]): string {
  return createHash("sha256").update(outcomes.map(comparable).join("\n")).digest("hex").slice(0, 8);
}
