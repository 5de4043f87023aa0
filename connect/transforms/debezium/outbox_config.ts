/** The config keys of the outbox event router. */
import { customKey, InvalidValue, key, type Parsed, parseList } from "../../config/config_def.ts";
import { patternKey } from "../../config/java_pattern.ts";
import { splitAt } from "../definition.ts";

const PLACEMENTS = ["header", "envelope", "partition"] as const;

export interface AdditionalField {
  readonly column: string;
  readonly placement: (typeof PLACEMENTS)[number];
  readonly alias: string;
}

function parsePlacements(text: string): readonly AdditionalField[] {
  return parseList(text).filter((entry) => entry !== "").map((entry) => {
    const [column, where, alias = column, ...excess] = splitAt(entry, ":").map((part) =>
      part.trim()
    );
    const placement = PLACEMENTS.find((placement) => placement === where?.toLowerCase());
    if (placement === undefined || excess.length > 0) {
      throw new InvalidValue(
        `Expected column:placement or column:placement:alias, where placement is one of ` +
          `${PLACEMENTS.join(", ")}, but got ${entry}`,
      );
    }
    return { column, placement, alias };
  });
}

export const OUTBOX_CONFIG = {
  "table.field.event.id": key.string({ doc: "Column for the header `id`.", default: "id" }),
  "table.field.event.key": key.string({
    doc: "Column for the record key.",
    default: "aggregateid",
  }),
  "table.field.event.type": key.string({ doc: "Has no effect, as in Debezium.", default: "type" }),
  "table.field.event.payload": key.string({
    doc: "Column for the record value.",
    default: "payload",
  }),
  "table.field.event.timestamp": key.string({
    doc: "Column of type `timestamp` for the record's timestamp (default: the event's `ts_ms`).",
    default: null,
  }),
  "table.fields.additional.placement": customKey("LIST", {
    doc: "More columns to pass on, as `column:header:alias`, `column:envelope:alias` or " +
      "`column:partition`. The alias is optional.",
    default: "",
  }, parsePlacements),
  "table.field.additional.missing": key.oneOf(["error", "ignore"], {
    doc: "What to do if the table lacks one of the additional columns.",
    default: "error",
  }),
  "table.field.event.schema.version": key.string({
    doc: "Integer column for the schema version of the envelope.",
    default: null,
  }),
  "table.op.invalid.behavior": key.oneOf(["warn", "error", "fatal"], {
    doc: "What an update of the outbox table causes. `warn` and `error` log and skip it.",
    default: "warn",
  }),
  "table.expand.json.payload": key.boolean({
    doc: "Parse a payload that is a JSON object into a struct.",
    default: "false",
  }),
  "table.json.payload.null.behavior": key.oneOf(["ignore", "optional_bytes"], {
    doc: "Whether a null in the JSON payload is omitted or becomes an optional bytes field.",
    default: "ignore",
  }),
  "table.json.payload.empty.array.behavior": key.oneOf(["ignore", "optional_string"], {
    doc: "Whether an empty array in the JSON payload is omitted or becomes an array of strings.",
    default: "ignore",
  }),
  "field.name.adjustment.mode": key.oneOf(["none", "avro", "avro_unicode"], {
    doc: "How to turn the names in the JSON payload into valid Avro names.",
    default: "none",
  }),
  "route.by.field": key.string({
    doc: "String column that selects the topic.",
    default: "aggregatetype",
  }),
  "route.topic.regex": patternKey({
    doc: "Java regular expression for the value of that column.",
    default: "(?<routedByValue>.*)",
  }),
  "route.topic.replacement": key.string({
    doc: "Topic name, in which `$1` and `${name}` are groups of the regex.",
    default: "outbox.event.${routedByValue}",
  }),
  "route.tombstone.on.empty.payload": key.boolean({
    doc: "Produce a tombstone if the payload is null or blank.",
    default: "false",
  }),
  "tracing.span.context.field": key.unsupported(
    "Pass the column on with table.fields.additional.placement.",
    "tracingspancontext",
  ),
};

export type OutboxSettings = Parsed<typeof OUTBOX_CONFIG>;
