/** Validates `StartOptions` and fills in their defaults. */
import type { CompressionId } from "../../../protocol/records/compression/codecs.ts";
import { parseCompression } from "../../runtime/compression.ts";
import { type Log, logOf } from "../../runtime/logger.ts";
import { requireKnownOptions } from "../../runtime/options.ts";
import type { StartOptions } from "../api.d.ts";
import { START_OPTIONS } from "../cluster/start_options.ts";
import { toMilliseconds } from "../../runtime/duration.ts";
import type { TopologyPlan } from "../model/plan.ts";
import { parseProcessingOptions, type ProcessingSettings } from "../processing/options.ts";

/** The protocol's fields are int16 and int32. */
const REPLICATION_FACTOR_MAX = 0x7fff;
const SESSION_TIMEOUT_MS_MAX = 0x7fffffff;

export interface Settings extends ProcessingSettings {
  readonly isExactlyOnce: boolean;
  readonly compression: CompressionId;
  readonly startsAtLatest: boolean;
  readonly commitIntervalMs: number;
  readonly idleTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  readonly logger: Log;
}

function requireValid(options: StartOptions): void {
  const check = (name: keyof StartOptions, expected: string, test: (value: never) => boolean) => {
    const value = options[name];
    if (value === undefined || test(value as never)) return;
    const shown = typeof value === "string" ? `"${value}"` : String(value);
    throw new TypeError(`Invalid ${name} ${shown}: use ${expected}`);
  };
  const isName = (value: unknown) => typeof value === "string" && value !== "";
  const oneOf = (name: keyof StartOptions, ...values: string[]) =>
    check(name, `"${values.join('" or "')}"`, (value) => values.includes(value));
  oneOf("guarantee", "exactly-once", "at-least-once");
  oneOf("startAt", "earliest", "latest");
  check("stateDirectory", "the path of a directory", isName);
  check("address", 'a string such as "host:8080"', isName);
  check("signal", "an AbortSignal", (value: unknown) => value instanceof AbortSignal);
  check(
    "replicationFactor",
    `an integer from 1 to ${REPLICATION_FACTOR_MAX}`,
    (value: number) => Number.isInteger(value) && value >= 1 && value <= REPLICATION_FACTOR_MAX,
  );
  check(
    "acceptChanges",
    "an array of names",
    (value: unknown) => Array.isArray(value) && value.every(isName),
  );
}

/** Throws `TypeError`. `clientFactory` checks the connection options. */
export function parseSettings(options: StartOptions, plan: TopologyPlan): Settings {
  requireKnownOptions("start()", options, START_OPTIONS);
  requireValid(options);
  const { commitInterval = 100, idleTimeout = "1s", sessionTimeout = "45s" } = options;
  const sessionTimeoutMs = toMilliseconds("sessionTimeout", sessionTimeout, 1);
  if (sessionTimeoutMs > SESSION_TIMEOUT_MS_MAX) {
    throw new TypeError(
      `Invalid sessionTimeout ${sessionTimeout}: use at most the broker's group.max.session.timeout.ms`,
    );
  }
  return {
    ...parseProcessingOptions(options, plan),
    isExactlyOnce: options.guarantee !== "at-least-once",
    compression: parseCompression(options.compression),
    startsAtLatest: options.startAt === "latest",
    commitIntervalMs: toMilliseconds("commitInterval", commitInterval),
    idleTimeoutMs: toMilliseconds("idleTimeout", idleTimeout),
    sessionTimeoutMs,
    logger: logOf(options.logger),
  };
}
