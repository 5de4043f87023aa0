/** Parses durations and sizes that people type, such as `3d` and `1.5 GB`. It also runs in browsers. */

/** Longer input is rejected without being parsed. */
const LENGTH_MAX = 64;

function unitTable(rows: readonly (readonly [names: string, factor: bigint])[]) {
  return new Map(rows.flatMap(([names, factor]) => names.split(" ").map((name) => [name, factor])));
}

const DURATION_UNITS: ReadonlyMap<string, bigint> = unitTable([
  ["ms msec millisecond milliseconds 毫秒", 1n],
  ["s sec secs second seconds 秒", 1_000n],
  ["m min mins minute minutes 分 分钟", 60_000n],
  ["h hr hrs hour hours 小时", 3_600_000n],
  ["d day days 天", 86_400_000n],
  ["w week weeks 周", 604_800_000n],
]);

const SIZE_UNITS: ReadonlyMap<string, bigint> = unitTable([
  ["b byte bytes", 1n],
  ...[..."kmgtp"].flatMap((prefix, index) =>
    [
      [`${prefix} ${prefix}b`, 1000n ** BigInt(index + 1)],
      [`${prefix}i ${prefix}ib`, 1024n ** BigInt(index + 1)],
    ] as const
  ),
]);

const TERM = /(\d+)(?:\.(\d+))?\s*(\p{L}+)\s*/uy;

/** Returns the value of each term in `1h 30min`, or null if one is invalid. Rounds down. */
function parseTerms(text: string, units: ReadonlyMap<string, bigint>): bigint[] | null {
  const input = text.trim().toLowerCase();
  if (input === "" || input.length > LENGTH_MAX) return null;
  const terms: bigint[] = [];
  for (TERM.lastIndex = 0; TERM.lastIndex < input.length;) {
    const [, whole, fraction = "", unit] = TERM.exec(input) ?? [];
    const factor = units.get(unit ?? "");
    if (factor === undefined) return null;
    terms.push(BigInt(whole + fraction) * factor / 10n ** BigInt(fraction.length));
  }
  return terms;
}

function toSafeInteger(value: bigint): number | null {
  return value <= Number.MAX_SAFE_INTEGER ? Number(value) : null;
}

/**
 * Parses `3d`, `12 hours` or `1h30m` into milliseconds. Returns null if the text is invalid, has no
 * unit, or exceeds 2^53. `3M` is invalid, because it could mean months or minutes.
 */
export function parseDurationMs(text: string): number | null {
  if (/\d\s*M(?!\p{L})/u.test(text.slice(0, LENGTH_MAX))) return null;
  const terms = parseTerms(text, DURATION_UNITS);
  return terms === null ? null : toSafeInteger(terms.reduce((sum, term) => sum + term));
}

/**
 * Parses `1024`, `1.5 GB` (powers of 1000) or `512MiB` (powers of 1024) into bytes. Returns null if
 * the text is invalid or exceeds 2^53.
 */
export function parseBytes(text: string): number | null {
  const terms = parseTerms(/^\d+$/.test(text.trim()) ? `${text}B` : text, SIZE_UNITS);
  return terms?.length === 1 ? toSafeInteger(terms[0]) : null;
}
