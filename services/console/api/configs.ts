/** Schemas for topic, broker, group, logger and client metrics configs: `/configs`. */
import { z } from "zod";
import { dryRunQuery, listOf, listQuery, planFields, QueryFlag, queryList } from "./common.ts";
import { dataLossFields } from "./data_loss.ts";

export const CONFIG_KINDS = [
  "topic",
  "broker",
  "group",
  "broker-logger",
  "client-metrics",
] as const;
export const ConfigKind = z.enum(CONFIG_KINDS).meta({ id: "ConfigKind" });
export type ConfigKind = z.infer<typeof ConfigKind>;

/** The source of a config value, in order of precedence. */
export const ConfigSource = z.enum([
  "topic",
  "group",
  "client-metrics",
  "broker-logger",
  "broker",
  "all-brokers",
  "file",
  "default",
]).meta({ id: "ConfigSource" });
export type ConfigSource = z.infer<typeof ConfigSource>;

export const Config = z.object({
  name: z.string().meta({ example: "retention.ms" }),
  value: z.string().nullable().meta({
    description: "Null if the config is sensitive or has no value",
  }),
  source: ConfigSource,
  isSet: z.boolean().meta({
    description: "Whether it is set on this entity rather than inherited",
  }),
  isSensitive: z.boolean(),
  isReadOnly: z.boolean().meta({
    description: "Whether it can only be changed in the node's config file",
  }),
  type: z.string().meta({ description: "Kafka config type", example: "LONG" }),
  documentation: z.string().nullable(),
  validValues: z.array(z.string()).nullable().meta({
    description: "The accepted values, or the accepted elements of a list; null if not enumerated",
  }),
  ignoredReason: z.string().nullable().meta({
    description: "Why the config has no effect in Takhin; null if it has one",
  }),
  inherited: z.object({
    name: z.string(),
    value: z.string().nullable(),
    source: ConfigSource,
  }).nullable().meta({
    description:
      "The value that applies if this override is removed, or in place of an unset config",
  }),
  brokerValues: z.array(z.object({ value: z.string().nullable(), brokers: z.array(z.int()) }))
    .optional().meta({
      description:
        "The effective values on the available brokers; present only if a topic's replicas disagree, or if a cluster default does not apply to all brokers",
    }),
}).meta({ id: "Config" });
export type Config = z.infer<typeof Config>;

export const ConfigEntity = z.object({
  kind: ConfigKind,
  name: z.string().meta({
    description: "Entity name; `default` means the cluster-wide broker defaults",
  }),
  configs: z.array(Config),
}).meta({ id: "ConfigEntity" });
export type ConfigEntity = z.infer<typeof ConfigEntity>;

export const ConfigEntityQuery = z.strictObject({
  unset: QueryFlag.optional().meta({
    description:
      "For the cluster-wide broker defaults, also list the configs that can be set but are not",
  }),
});

export const ConfigSearchQuery = z.strictObject({
  ...listQuery(["name"]),
  kind: queryList(ConfigKind, CONFIG_KINDS.length).optional(),
  set: QueryFlag.optional().meta({
    description: "Return only configs that are set on their entity, not inherited ones",
  }),
});

/** A result of a config search across all entities. */
export const FoundConfig = Config.extend({ kind: ConfigKind, entity: z.string() })
  .meta({ id: "FoundConfig" });
export type FoundConfig = z.infer<typeof FoundConfig>;
export const FoundConfigs = listOf(FoundConfig, "FoundConfigs");
export type FoundConfigs = z.infer<typeof FoundConfigs>;

export const ConfigValues = z.record(
  z.string().min(1).max(500),
  z.string().max(1_000_000).nullable(),
).meta({
  description: "New values by config name; null reverts a config to its default",
  example: { "retention.ms": "86400000", "cleanup.policy": null },
});

export const ConfigPatchQuery = z.strictObject({ ...dryRunQuery });
export const ConfigPatch = z.strictObject({ configs: ConfigValues }).meta({ id: "ConfigPatch" });
export type ConfigPatch = z.infer<typeof ConfigPatch>;

export const ConfigChange = z.object({
  name: z.string(),
  before: z.string().nullable(),
  after: z.string().nullable().meta({
    description: "Null if the config is sensitive or has no value",
  }),
  sourceAfter: ConfigSource,
}).meta({ id: "ConfigChange" });
export type ConfigChange = z.infer<typeof ConfigChange>;

export const ConfigPlan = z.object({
  ...planFields,
  ...dataLossFields,
  kind: ConfigKind,
  name: z.string(),
  changes: z.array(ConfigChange).meta({ description: "Unchanged configs are omitted" }),
}).meta({ id: "ConfigPlan" });
export type ConfigPlan = z.infer<typeof ConfigPlan>;
