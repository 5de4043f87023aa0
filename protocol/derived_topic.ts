/**
 * Derives the configs of a topic that holds copies of other topics' records (ADR 45). The broker, Connect and the
 * client libraries all use it.
 */

export const ENCRYPTION = "takhin.encryption";
export const MASK_SOURCES = "takhin.mask.sources";
export const SIZE_LIMIT = "max.message.bytes";
export const TIERING = "remote.storage.enable";
export const UPLOAD_LAG = "takhin.remote.lag.ms";
const TIERING_DISABLED = "remote.log.delete.on.disable";
const ACCEPTS_DEAD_LETTERS = "errors.deadletterqueue.group.enable";

/** Ends the name of a queue's topic of delayed jobs, and of the group that forwards them (ADR 48). */
export const DELAYED_SUFFIX = ".takhin-delayed";

/** The configs that `derivedConfigs` reads. */
export const INHERITED_KEYS: readonly string[] = [
  ENCRYPTION,
  MASK_SOURCES,
  SIZE_LIMIT,
  TIERING,
  UPLOAD_LAG,
  TIERING_DISABLED,
  ACCEPTS_DEAD_LETTERS,
];

const KAFKA_SIZE_LIMIT = 1_048_588;

/** The allowance for the headers of a dead letter, which include a stack trace. */
const HEADER_BYTES = 64 * 1024;

/** No allowance is added beyond this, so that topics that feed each other do not raise their limits forever. */
const RAISED_BYTES_MAX = 16 * 1024 * 1024;

/** A longer list of sources is replaced with `*`. */
const MASK_SOURCES_LENGTH_MAX = 4096;

export type TopicConfigs = Readonly<Record<string, string>>;

/** A dead letter names its origin in a header, which masking follows. Changelogs and repartitions are "state". */
export type CopyKind = "dead-letters" | "state";

export interface DescribedTopic {
  readonly name: string;
  /** The configs that are set on the topic itself, in canonical form. */
  readonly overrides: TopicConfigs;
  /** The broker's `message.max.bytes`, if it is known. */
  readonly defaultSizeLimit?: number;
  /** Set if the broker is known not to support `MASK_SOURCES`. */
  readonly lacksMasking?: boolean;
}

type Sources = readonly DescribedTopic[];

export const isEncrypted = ({ overrides }: DescribedTopic): boolean =>
  overrides[ENCRYPTION] === "true";

const sizeLimitOf = ({ overrides, defaultSizeLimit }: DescribedTopic): number =>
  Number(overrides[SIZE_LIMIT] ?? defaultSizeLimit ?? 0);

function sizeLimit(kind: CopyKind, sources: Sources, existing?: DescribedTopic): TopicConfigs {
  const largest = sources.reduce((max, each) => Math.max(max, sizeLimitOf(each)), 0);
  const needed = kind === "state"
    ? largest
    : Math.max(largest, Math.min(largest + HEADER_BYTES, RAISED_BYTES_MAX));
  const brokerLimit =
    [existing, ...sources].find((each) => each?.defaultSizeLimit)?.defaultSizeLimit ??
      KAFKA_SIZE_LIMIT;
  const current = Number(existing?.overrides[SIZE_LIMIT] ?? brokerLimit);
  // Only an operator sets a limit below the broker's.
  return current >= brokerLimit && current < needed ? { [SIZE_LIMIT]: String(needed) } : {};
}

function tiering(sources: Sources, existing?: DescribedTopic): TopicConfigs {
  if ([TIERING, TIERING_DISABLED].some((key) => existing?.overrides[key] === "true")) return {};
  const tiered = sources.find(({ overrides }) => overrides[TIERING] === "true");
  if (tiered !== undefined) {
    const lag = tiered.overrides[UPLOAD_LAG];
    return { [TIERING]: "true", ...lag !== undefined && { [UPLOAD_LAG]: lag } };
  }
  // Otherwise `takhin.remote.new.topics` would upload copies of records that must stay local.
  const staysLocal = sources.some(({ overrides }) => overrides[TIERING] === "false");
  return staysLocal && existing === undefined ? { [TIERING]: "false" } : {};
}

/** Former sources stay listed, because the topic may still hold their data. */
function masking(sources: Sources, existing?: DescribedTopic): TopicConfigs {
  if ([existing, ...sources].some((each) => each?.lacksMasking)) return {};
  const listed = new Set(
    existing?.overrides[MASK_SOURCES]?.split(",").filter((name) => name !== ""),
  );
  if (listed.has("*") || sources.every(({ name }) => listed.has(name))) return {};
  const list = [...new Set([...listed, ...sources.map(({ name }) => name)])].sort().join(",");
  // Dead letters can come from any topic, and state does not keep their origin headers.
  const hasAnyOrigin = sources.some(({ overrides }) => overrides[ACCEPTS_DEAD_LETTERS] === "true");
  return { [MASK_SOURCES]: hasAnyOrigin || list.length > MASK_SOURCES_LENGTH_MAX ? "*" : list };
}

/** Returns the configs for a new topic, or those that the `existing` one lacks. It never weakens a topic. */
export function derivedConfigs(
  kind: CopyKind,
  sources: Sources,
  existing?: DescribedTopic,
): TopicConfigs {
  const needsEncryption = sources.some(isEncrypted) && !(existing && isEncrypted(existing));
  return {
    ...needsEncryption && { [ENCRYPTION]: "true" },
    ...kind === "state" && masking(sources, existing),
    ...sizeLimit(kind, sources, existing),
    ...tiering(sources, existing),
  };
}

export function withoutConfigs(configs: TopicConfigs, keys: readonly string[]): TopicConfigs {
  return Object.fromEntries(Object.entries(configs).filter(([key]) => !keys.includes(key)));
}
