/** Parses the keys that have parameters in their names, such as `column.mask.with.8.chars`. */
import { InvalidValue, type RawConfig } from "../../../../config/config_def.ts";
import { type JavaPattern, parsePatternList } from "../../../../config/java_pattern.ts";
import { ConfigError } from "../../../../data/errors.ts";

export type ColumnAction =
  | { readonly kind: "mask" | "truncate"; readonly length: number }
  | {
    readonly kind: "hash";
    readonly algorithm: string;
    readonly salt: string;
    /** Version 1 hashes the Java serialization of a string, and version 2 its UTF-8. */
    readonly version: 1 | 2;
  };

export interface ColumnRule {
  readonly key: string;
  readonly columns: readonly JavaPattern[];
  readonly action: ColumnAction;
}

const MASK_LENGTH_MAX = 65_536;
const HASH_ALGORITHM = /^(MD5|SHA-?(1|224|256|384|512))$/i;
/** If several rules match a column, the one that reveals the least applies. */
const PRECEDENCE = ["mask", "hash", "truncate"];

function parseAction(key: string): ColumnAction {
  const [, truncate] = /^column\.truncate\.to\.(\d+)\.chars$/.exec(key) ?? [];
  if (truncate !== undefined) return { kind: "truncate", length: Number(truncate) };
  const [, mask] = /^column\.mask\.with\.(\d+)\.chars$/.exec(key) ?? [];
  if (Number(mask) <= MASK_LENGTH_MAX) return { kind: "mask", length: Number(mask) };
  const [, v2, name, salt] = /^column\.mask\.hash\.(v2\.)?([^.]+)\.with\.salt\.(.+)$/.exec(key) ??
    [];
  if (name !== undefined && HASH_ALGORITHM.test(name) && salt.trim() !== "") {
    const algorithm = name.toLowerCase().replace("-", "");
    return { kind: "hash", algorithm, salt, version: v2 === undefined ? 1 : 2 };
  }
  throw new InvalidValue(
    `Use column.truncate.to.N.chars, column.mask.with.N.chars (up to ${MASK_LENGTH_MAX}) or ` +
      "column.mask.hash.v2.ALGORITHM.with.salt.SALT with MD5, SHA-1 or SHA-2",
  );
}

export function withoutSalt(key: string): string {
  return key.replace(/(?<=\.salt\.).*/s, "SALT");
}

/** Throws `ConfigError`. */
export function parseColumnRules(config: RawConfig): readonly ColumnRule[] {
  const keys = Object.keys(config).filter((key) => /^column\.(mask|truncate)\./.test(key));
  const rules = keys.map((key) => {
    try {
      return { key, columns: parsePatternList(config[key]), action: parseAction(key) };
    } catch (error) {
      if (!(error instanceof InvalidValue)) throw error;
      throw new ConfigError(key, `Invalid configuration ${withoutSalt(key)}: ${error.message}`);
    }
  });
  const rank = (rule: ColumnRule) => PRECEDENCE.indexOf(rule.action.kind);
  return rules.sort((a, b) => rank(a) - rank(b));
}
