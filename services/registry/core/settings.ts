/**
 * The settings of a subject, a context or the whole registry: compatibility, default metadata and
 * mode.
 */
import type { CompatibilityPolicy } from "../schemas/parsed_schema.ts";
import type { Metadata, RuleSet } from "./metadata.ts";

export const LEVELS = [
  "NONE",
  "BACKWARD",
  "BACKWARD_TRANSITIVE",
  "FORWARD",
  "FORWARD_TRANSITIVE",
  "FULL",
  "FULL_TRANSITIVE",
] as const;
export type Level = typeof LEVELS[number];

export const POLICIES: readonly CompatibilityPolicy[] = ["STRICT", "LENIENT", "LOGICAL"];

export const MODES = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT", "FORWARD"] as const;
export type Mode = typeof MODES[number];

/** The fields are in the order in which Confluent Schema Registry writes them. */
export interface Config {
  readonly alias?: string;
  readonly aliasForDeks?: string;
  readonly normalize?: boolean;
  readonly validateFields?: boolean;
  readonly validateNewSchemas?: boolean;
  readonly validateRules?: boolean;
  readonly compatibilityLevel?: Level;
  readonly compatibilityPolicy?: CompatibilityPolicy;
  /** The name of a metadata property. Only schemas with the same value for it are compared. */
  readonly compatibilityGroup?: string;
  readonly defaultMetadata?: Metadata;
  readonly overrideMetadata?: Metadata;
  readonly defaultRuleSet?: RuleSet;
  readonly overrideRuleSet?: RuleSet;
}

/** An omitted field keeps its value, and a null field is cleared. */
export type ConfigChange = { readonly [K in keyof Config]?: Config[K] | null };

export const DEFAULT_CONFIG: Config = { compatibilityLevel: "BACKWARD" };
export const DEFAULT_MODE: Mode = "READWRITE";

export function changedConfig(config: Config | null, change: ConfigChange): Config {
  const entries = Object.entries({ ...config, ...change });
  return Object.fromEntries(entries.filter(([, value]) => value !== null && value !== undefined));
}

/** The settings that a subject inherits from the global config unless it overrides them. */
const INHERITED = [
  "normalize",
  "validateFields",
  "validateNewSchemas",
  "validateRules",
  "compatibilityPolicy",
  "compatibilityGroup",
] as const;

export function withInherited(config: Config, global: Config): Config {
  const inherited = INHERITED.filter((key) =>
    config[key] === undefined && global[key] !== undefined
  );
  return { ...config, ...Object.fromEntries(inherited.map((key) => [key, global[key]])) };
}

/** Whether the registered schema can differ from the submitted one. */
export function changesSchemas(config: Config): boolean {
  return config.defaultMetadata !== undefined || config.overrideMetadata !== undefined ||
    config.defaultRuleSet !== undefined || config.overrideRuleSet !== undefined;
}

/** In these modes, schemas are submitted with their IDs and versions, and are not validated. */
export function isImporting(mode: Mode): boolean {
  return mode === "IMPORT" || mode === "FORWARD";
}
