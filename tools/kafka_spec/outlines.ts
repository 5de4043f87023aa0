/** Describes Kafka's definitions and Takhin's declarations in one format, so that they can be compared. */
import { SUPPORTED_FEATURES } from "../../cluster/features.ts";
import { KAFKA_BROKER_CONFIGS } from "../../config/broker/mod.ts";
import { CLIENT_METRICS_CONFIGS } from "../../config/client_metrics_config.ts";
import { type ConfigKey, type ConfigKeys, REQUIRED } from "../../config/define.ts";
import { KAFKA_GROUP_CONFIGS } from "../../config/group_config.ts";
import { KAFKA_TOPIC_CONFIGS } from "../../config/topic/topic_configs.ts";
import { ALL_MESSAGES } from "../../protocol/all_messages.ts";
import { ErrorCode, isRetriable } from "../../protocol/errors.ts";
import { APIS } from "../../protocol/messages/mod.ts";
import type { Field, Fields } from "../../protocol/schema/schema.ts";
import {
  type Attributes,
  childrenOf,
  fieldName,
  type FieldSpec,
  fieldVersions,
  type KafkaFacts,
  type MessageSpec,
} from "./facts.ts";

/** A message, field, error, feature or config. */
export interface Item {
  readonly name: string;
  readonly attributes: Attributes;
  /** In wire order. */
  readonly fields?: readonly Item[];
}

export type Outline = Readonly<
  Record<"Schemas" | "Errors" | "Features" | "Configs", readonly Item[]>
>;

/** Takhin's tiered storage has its own format, and producer snapshots have a handwritten codec. */
const UNDECLARED_MESSAGES = /^(Remote(LogSegment|PartitionDelete)Metadata\w*|ProducerSnapshot)$/;

/** Kafka declares no range for these configs, and Takhin does. */
const STRICTER_RANGES: readonly string[] = ["metadata.log.segment.ms"];

const CONFIG_SETS: Readonly<Record<string, ConfigKeys>> = {
  broker: KAFKA_BROKER_CONFIGS,
  topic: KAFKA_TOPIC_CONFIGS,
  group: KAFKA_GROUP_CONFIGS,
  "client-metrics": CLIENT_METRICS_CONFIGS,
};

export function kafkaOutline({ messages, errors, features, configs }: KafkaFacts): Outline {
  return {
    Schemas: messages.filter(({ name }) => !UNDECLARED_MESSAGES.test(name)).map((message) => ({
      name: message.name,
      attributes: {
        type: message.type,
        key: message.apiKey,
        versions: message.validVersions,
        flexible: message.flexibleVersions ?? "none",
        latestUnstable: message.latestVersionUnstable || undefined,
        listeners: message.listeners?.join(),
      },
      fields: message.fields?.map((field) => kafkaField(field, message)),
    })),
    Errors: Object.entries(errors).map(([name, attributes]) => ({ name, attributes })),
    Features: Object.entries(features).map(([name, max]) => ({ name, attributes: { max } })),
    Configs: Object.entries(configs).map(([name, { range = "", ...attributes }]) => {
      const [, min, max] = /^\[(?:(.+),)?\.\.\.(?:,(.+))?\]$/.exec(String(range)) ?? [];
      return {
        name,
        attributes: { ...attributes, min: min && Number(min), max: max && Number(max) },
      };
    }),
  };
}

function kafkaField(field: FieldSpec, message: MessageSpec): Item {
  return {
    name: fieldName(field),
    attributes: {
      type: field.type,
      versions: fieldVersions(field),
      nullable: field.nullableVersions,
      tag: field.tag?.toString(),
      tagged: field.taggedVersions,
      default: kafkaDefault(field),
      ignorable: String(field.ignorable) === "true" || undefined,
      flexible: field.flexibleVersions,
    },
    fields: childrenOf(field, message)?.map((child) => kafkaField(child, message)),
  };
}

/** Omits redundant defaults. Kafka's generator treats a JSON null as no default. */
function kafkaDefault(field: FieldSpec): string | undefined {
  const text = String(field.default ?? "");
  if (["", "0", "false"].includes(text)) return undefined;
  const number = Number(text);
  if (Number.isNaN(number)) return text;
  return String(Math.abs(number) > Number.MAX_SAFE_INTEGER ? number * Infinity : number);
}

export function takhinOutline(): Outline {
  return {
    Schemas: ALL_MESSAGES.map(({ type, key, message }) => ({
      name: message.name,
      attributes: {
        type,
        key: key < 0 ? undefined : key,
        versions: message.versions,
        flexible: message.flexible,
        latestUnstable: message.latestUnstable || undefined,
        listeners: APIS.find(({ request }) => request === message)?.listeners.join() || undefined,
      },
      fields: takhinFields(message.fields),
    })),
    Errors: Object.entries(ErrorCode).map(([name, code]) => ({
      name,
      attributes: { code, retriable: isRetriable(code) },
    })),
    Features: SUPPORTED_FEATURES.map(({ name, max }) => ({ name, attributes: { max } })),
    Configs: Object.entries(CONFIG_SETS).flatMap(([set, keys]) =>
      Object.entries(keys).map(([name, key]) => takhinConfig(set, name, key))
    ),
  };
}

function takhinFields(fields: Fields = {}): Item[] {
  return Object.entries(fields).map(([name, field]) => ({
    name,
    attributes: {
      type: typeOf(field),
      versions: field.versions,
      nullable: field.nullable,
      tag: field.tag?.toString(),
      tagged: field.tagged,
      default: field.default === undefined ? undefined : String(field.default),
      ignorable: field.ignorable,
      flexible: field.flexible,
    },
    fields: takhinFields((field.element ?? field).struct?.fields),
  }));
}

function typeOf({ kind, element, struct }: Field): string {
  if (kind === "array") return `[]${typeOf(element!)}`;
  if (kind === "struct") return struct!.name;
  return kind === "wideInt64" ? "int64" : kind;
}

function takhinConfig(set: string, name: string, key: ConfigKey): Item {
  return {
    name: `${set} ${name}`,
    attributes: {
      type: key.type,
      default: key.default === REQUIRED ? "<required>" : key.default,
      internal: key.internal ?? false,
      update: set === "broker" ? key.update ?? "read-only" : undefined,
      // Kafka checks a range with an exception in code, which the facts do not include.
      ...key.or === undefined && !STRICTER_RANGES.includes(name) && { min: key.min, max: key.max },
    },
  };
}
