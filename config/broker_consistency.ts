/**
 * Cross-key validation of a broker's configuration (`KafkaConfig.validateValues`,
 * `GroupCoordinatorConfig`, `DynamicLogConfig`). Runs at startup and before each dynamic change.
 */
import type { BrokerConfigName, BrokerNumberName } from "./broker/mod.ts";
import type { BrokerConfig } from "./broker_config.ts";
import { ConfigError } from "./parse.ts";
import { requireStoreSettings } from "./remote_store.ts";
import { ROLE_LOCATIONS_KEY, roleLocations } from "./s3_role.ts";
import { TOPIC_SYNONYMS } from "./topic/topic_configs.ts";
import { ROLES_CLAIM_KEY, ROLES_MAPPING_KEY } from "./security/token_roles.ts";

type Pair = readonly [smaller: BrokerNumberName, larger: BrokerNumberName];

/** The first value must be less than or equal to the second. */
const AT_MOST: readonly Pair[] = [
  ...["consumer", "share", "streams"].flatMap((kind) => {
    const key = (name: string) => `group.${kind}.${name}` as BrokerNumberName;
    return ["heartbeat.interval.ms", "session.timeout.ms", "assignment.interval.ms"].flatMap(
      (name): Pair[] => [
        [key(`min.${name}`), key(name)],
        [key(name), key(`max.${name}`)],
      ],
    );
  }),
  ["group.streams.num.standby.replicas", "group.streams.max.standby.replicas"],
  ["group.streams.num.warmup.replicas", "group.streams.max.warmup.replicas"],
  ["group.streams.min.task.offset.interval.ms", "group.streams.task.offset.interval.ms"],
  ["replica.fetch.wait.max.ms", "replica.socket.timeout.ms"],
  ["replica.fetch.wait.max.ms", "replica.lag.time.max.ms"],
];

/** The first value must be less than the second. */
const BELOW: readonly Pair[] = [
  ["group.consumer.heartbeat.interval.ms", "group.consumer.session.timeout.ms"],
  ["group.share.heartbeat.interval.ms", "group.share.session.timeout.ms"],
  ["group.streams.heartbeat.interval.ms", "group.streams.session.timeout.ms"],
];

/** Kafka requires more than this many bytes of dedupe buffer for each of `log.cleaner.threads`. */
const DEDUPE_BYTES_PER_CLEANER = 1024 * 1024;

/** The local retention value that means "use the total retention". */
const SAME_AS_RETENTION = -2;

const HOST_PATTERN = /^[0-9a-zA-Z\-%._:]*$/;
const INT32_PATTERN = /^[+-]?\d{1,10}$/;

function fail(key: BrokerConfigName, problem: string): never {
  throw new ConfigError(key, `${key}: ${problem}`);
}

/** Checks a configuration for conflicting settings. Throws `ConfigError`. */
export function requireConsistent(config: BrokerConfig): void {
  requireOrder(config);
  requireLogValues(config);
  requireConnectionLimits(config);
  requireStoreSettings(config);
  roleLocations(config.list(ROLE_LOCATIONS_KEY), config.text("takhin.remote.url"));
  const hasRoles = config.text(ROLES_CLAIM_KEY) !== null;
  if (hasRoles !== (config.text(ROLES_MAPPING_KEY) !== null)) {
    fail(ROLES_CLAIM_KEY, `must be set together with ${ROLES_MAPPING_KEY}`);
  }
  if (hasRoles && config.text("takhin.http.auth") === "none") {
    fail(ROLES_CLAIM_KEY, "takhin.http.auth=none gives every client the admin role; use required");
  }
}

/** The broker keys that provide topic defaults. */
const LOG_KEYS = new Set(Object.values(TOPIC_SYNONYMS).flat().map(({ name }) => name as string));

/**
 * Validates the configuration that would result from dynamically changing the given keys. Kafka
 * checks local retention only if a log config changes dynamically, never at startup
 * (`DynamicLogConfig`).
 */
export function requireConsistentChange(config: BrokerConfig, altered: Iterable<string>): void {
  requireConsistent(config);
  if (![...altered].some((name) => LOG_KEYS.has(name))) return;
  const ms = retention(config).ms;
  requireLocalRetention(config, "log.local.retention.ms", "log.retention.ms", ms);
  const bytes = config.number("log.retention.bytes");
  requireLocalRetention(config, "log.local.retention.bytes", "log.retention.bytes", bytes);
  requireCopyLag(config, "ms", ms);
  requireCopyLag(config, "bytes", bytes);
}

function requireCopyLag(config: BrokerConfig, unit: "ms" | "bytes", retention: number): void {
  const key = `log.remote.copy.lag.${unit}` as const;
  const localKey = `log.local.retention.${unit}` as const;
  const local = config.number(localKey);
  const limit = local === SAME_AS_RETENTION ? retention : local;
  if (limit < 0 || config.number(key) <= limit) return;
  fail(key, `must not exceed ${localKey} (effective value: ${limit})`);
}

function requireOrder(config: BrokerConfig): void {
  for (const [smaller, larger] of AT_MOST) {
    if (config.number(smaller) <= config.number(larger)) continue;
    fail(
      smaller,
      `${config.canonicalText(smaller)} must be less than or equal to ${larger} ` +
        `(${config.canonicalText(larger)})`,
    );
  }
  for (const [smaller, larger] of BELOW) {
    if (config.number(smaller) < config.number(larger)) continue;
    fail(
      smaller,
      `${config.canonicalText(smaller)} must be less than ${larger} ` +
        `(${config.canonicalText(larger)})`,
    );
  }
}

/** Returns the retention in milliseconds (-1 if unlimited) and the key that sets it. */
function retention(config: BrokerConfig): { readonly key: BrokerConfigName; readonly ms: number } {
  const units = TOPIC_SYNONYMS["retention.ms"]!;
  const set = units.find(({ name }) => config.canonicalText(name) !== null)!;
  return { key: set.name, ms: Math.max(-1, Number(config.canonicalText(set.name)) * set.factor) };
}

function requireLogValues(config: BrokerConfig): void {
  if (config.number("log.roll.ms") < 1) fail("log.roll.ms", "must be at least 1");
  if (config.number("log.roll.jitter.ms") < 0) fail("log.roll.jitter.ms", "must be at least 0");
  const { key, ms } = retention(config);
  if (ms === 0) fail(key, "must be at least 1, or -1 for unlimited retention");
  const perCleaner = config.number("log.cleaner.dedupe.buffer.size") /
    config.number("log.cleaner.threads");
  if (Math.trunc(perCleaner) <= DEDUPE_BYTES_PER_CLEANER) {
    fail(
      "log.cleaner.dedupe.buffer.size",
      `must be more than ${DEDUPE_BYTES_PER_CLEANER} times log.cleaner.threads`,
    );
  }
  const logDirs = config.logDirs;
  const cordoned = config.list("cordoned.log.dirs");
  const isAll = cordoned.length === 1 && cordoned[0] === "*";
  const unknownDirectory = isAll
    ? undefined
    : cordoned.find((directory) => !logDirs.includes(directory));
  if (unknownDirectory !== undefined) {
    fail("cordoned.log.dirs", `${unknownDirectory} is not in log.dirs`);
  }
}

function requireLocalRetention(
  config: BrokerConfig,
  localKey: BrokerNumberName,
  key: BrokerConfigName,
  retention: number,
): void {
  const local = config.number(localKey);
  if (retention < 0 || local === SAME_AS_RETENTION) return;
  if (local === -1 || local > retention) fail(localKey, `must not be greater than ${key}`);
}

function requireConnectionLimits(config: BrokerConfig): void {
  const overrides = config.text("max.connections.per.ip.overrides")?.trim() ?? "";
  for (const entry of overrides.split(",").map((each) => each.trim()).filter(Boolean)) {
    const colon = entry.lastIndexOf(":");
    const count = entry.slice(colon + 1).trim();
    const ok = colon >= 0 && HOST_PATTERN.test(entry.slice(0, colon).trim()) &&
      INT32_PATTERN.test(count);
    if (!ok) {
      fail("max.connections.per.ip.overrides", `invalid entry "${entry}"; expected ADDRESS:COUNT`);
    }
  }
  if (config.number("max.connections.per.ip") === 0 && overrides === "") {
    fail(
      "max.connections.per.ip",
      "can be 0 only if max.connections.per.ip.overrides is set",
    );
  }
  if (config.number("queued.max.request.bytes") > 0) {
    const requestBytesMax = config.number("socket.request.max.bytes");
    if (config.number("queued.max.request.bytes") < requestBytesMax) {
      fail(
        "queued.max.request.bytes",
        `must be at least socket.request.max.bytes (${requestBytesMax})`,
      );
    }
  }
  const idleMs = config.number("connections.max.idle.ms");
  const delayMs = config.number("connection.failed.authentication.delay.ms");
  if (idleMs >= 0 && delayMs >= idleMs) {
    fail(
      "connection.failed.authentication.delay.ms",
      `must be less than connections.max.idle.ms (${idleMs})`,
    );
  }
}
