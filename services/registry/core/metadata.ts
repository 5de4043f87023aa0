/** User-supplied schema metadata: tags, properties and data rules. */
import { invalidRuleSet } from "./errors.ts";

export interface Metadata {
  readonly tags?: Readonly<Record<string, readonly string[]>>;
  readonly properties?: Readonly<Record<string, string>>;
  readonly sensitive?: readonly string[];
}

export interface Rule {
  readonly name?: string;
  readonly doc?: string;
  readonly kind: "TRANSFORM" | "CONDITION";
  readonly mode: "UPGRADE" | "DOWNGRADE" | "UPDOWN" | "WRITE" | "READ" | "WRITEREAD";
  readonly type?: string;
  readonly tags?: readonly string[];
  readonly params?: Readonly<Record<string, string>>;
  readonly expr?: string;
  readonly onSuccess?: string;
  readonly onFailure?: string;
  readonly disabled: boolean;
}

export interface RuleSet {
  readonly migrationRules?: readonly Rule[];
  readonly domainRules?: readonly Rule[];
  readonly encodingRules?: readonly Rule[];
  readonly enableAt?: string;
}

/** The optional metadata property that holds the schema's version number. */
const VERSION = "confluent:version";

const RULE_NAME_CHARACTERS_MAX = 256;
const PHASES = ["migrationRules", "domainRules", "encodingRules"] as const;
const MIGRATION_MODES = ["UPGRADE", "DOWNGRADE", "UPDOWN"];

function sortedObject<T>(object: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(Object.entries(object).toSorted(([a], [b]) => a < b ? -1 : 1));
}

const sortedSet = (values: readonly string[]) => [...new Set(values)].sort();

/** Sorts the entries, as the GUID hash requires, and omits empty parts. */
export function normalizeMetadata(
  { tags = {}, properties = {}, sensitive = [] }: Metadata,
): Metadata {
  const sets = Object.entries(tags).map(([path, names]) => [path, sortedSet(names)]);
  return {
    ...(sets.length > 0 && { tags: sortedObject(Object.fromEntries(sets)) }),
    ...(Object.keys(properties).length > 0 && { properties: sortedObject(properties) }),
    ...(sensitive.length > 0 && { sensitive: sortedSet(sensitive) }),
  };
}

export function normalizeRuleSet(rules: RuleSet): RuleSet {
  const lists = PHASES.map((phase) =>
    [
      phase,
      (rules[phase] ?? []).map(({ tags = [], params = {}, ...rule }) => ({
        ...rule,
        ...(tags.length > 0 && { tags: sortedSet(tags) }),
        ...(Object.keys(params).length > 0 && { params: sortedObject(params) }),
      })),
    ] as const
  ).filter(([, list]) => list.length > 0);
  return {
    ...Object.fromEntries(lists),
    ...(rules.enableAt !== undefined && { enableAt: rules.enableAt }),
  };
}

/** Entries in `other` override those in `old`. */
export function mergeMetadata(old: Metadata | null, other: Metadata | null): Metadata | null {
  if (old === null || other === null) return other ?? old;
  return normalizeMetadata({
    tags: { ...old.tags, ...other.tags },
    properties: { ...old.properties, ...other.properties },
    sensitive: [...old.sensitive ?? [], ...other.sensitive ?? []],
  });
}

/** A rule in `other` replaces the rule of the same name in `old`. */
export function mergeRuleSets(old: RuleSet | null, other: RuleSet | null): RuleSet | null {
  if (old === null || other === null) return other ?? old;
  const merged = PHASES.map((phase) => {
    const added = other[phase] ?? [];
    const names = new Set(added.map(({ name }) => name));
    return [phase, [...(old[phase] ?? []).filter(({ name }) => !names.has(name)), ...added]];
  });
  return normalizeRuleSet({
    enableAt: other.enableAt ?? old.enableAt,
    ...Object.fromEntries(merged),
  });
}

export function withoutRules(rules: RuleSet, names: readonly string[]): RuleSet {
  const remaining = PHASES.map((phase) => [
    phase,
    (rules[phase] ?? []).filter(({ name }) => !names.includes(name ?? "")),
  ]);
  return normalizeRuleSet({ ...rules, ...Object.fromEntries(remaining) });
}

export function hasRuleOfType(rules: RuleSet | null, type: string): boolean {
  return PHASES.some((phase) => rules?.[phase]?.some((rule) => rule.type === type));
}

/** Returns the value of `confluent:version`, or null if it is missing or not an integer. */
export function declaredVersion(metadata: Metadata | null): number | null {
  const text = metadata?.properties?.[VERSION];
  return text !== undefined && /^-?\d+$/.test(text) ? Number(text) : null;
}

export function declaresVersion(metadata: Metadata | null): boolean {
  return metadata?.properties?.[VERSION] !== undefined;
}

export function withVersion(metadata: Metadata | null, version: number): Metadata {
  return normalizeMetadata({
    ...metadata,
    properties: { ...metadata?.properties, [VERSION]: String(version) },
  });
}

export function withoutVersion(metadata: Metadata | null): Metadata {
  const { [VERSION]: _, ...properties } = metadata?.properties ?? {};
  return normalizeMetadata({ ...metadata, properties });
}

/** Throws `RegistryError`. */
export function checkRuleSet(rules: RuleSet): void {
  const names = new Set<string>();
  for (const phase of PHASES) {
    for (const rule of rules[phase] ?? []) {
      const name = checkRuleName(rule);
      if (names.has(name)) throw invalidRuleSet(`Found rule with duplicate name '${name}'`);
      names.add(name);
      if (rule.type === undefined) throw invalidRuleSet(`Missing rule type of '${name}'`);
      const isSingle = rule.mode !== "WRITEREAD" && rule.mode !== "UPDOWN";
      if (isSingle && [rule.onSuccess, rule.onFailure].some((action) => action?.includes(","))) {
        throw invalidRuleSet("Multiple actions only valid with WRITEREAD and UPDOWN");
      }
      const isMigration = MIGRATION_MODES.includes(rule.mode);
      if (phase === "migrationRules" && !isMigration) {
        throw invalidRuleSet("Migration rules can only be UPGRADE, DOWNGRADE, UPDOWN");
      }
      if (phase !== "migrationRules" && isMigration) {
        const kind = phase === "domainRules" ? "Domain" : "Encoding";
        throw invalidRuleSet(`${kind} rules can only be WRITE, READ, WRITEREAD`);
      }
    }
  }
}

function checkRuleName({ name }: Rule): string {
  if (name === undefined) throw invalidRuleSet("Missing rule name");
  if (name === "") throw invalidRuleSet("Empty rule name");
  if (name.length > RULE_NAME_CHARACTERS_MAX) throw invalidRuleSet("Rule name too long");
  if (!/^[\p{L}_][\p{L}\p{Nd}_-]*$/u.test(name)) {
    throw invalidRuleSet(`Illegal character in rule name: ${name}`);
  }
  return name;
}
