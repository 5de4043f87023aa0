/** The catalog entries of the built-in transformations and predicates. */
import type { PluginEntry, TransformationPlugin } from "../plugins/plugin.ts";
import type { RecordPart } from "./definition.ts";

const KAFKA_PACKAGE = "org.apache.kafka.connect.transforms";
const KAFKA_VERSION = "4.3.1";
const DEBEZIUM_VERSION = "3.7.1.Final";

type Load = PluginEntry["load"];

function kafka(name: string, load: Load): PluginEntry {
  const className = `${KAFKA_PACKAGE}.${name}`;
  return { className, type: "transformation", version: KAFKA_VERSION, load };
}

function keyAndValue(
  name: string,
  load: () => Promise<(part: RecordPart) => TransformationPlugin>,
): PluginEntry[] {
  return [
    kafka(`${name}$Key`, async () => (await load())("key")),
    kafka(`${name}$Value`, async () => (await load())("value")),
  ];
}

function predicate(name: string, load: Load): PluginEntry {
  return { ...kafka(`predicates.${name}`, load), type: "predicate" };
}

function debezium(name: string, load: Load): PluginEntry {
  const className = `io.debezium.transforms.${name}`;
  return { className, type: "transformation", version: DEBEZIUM_VERSION, load };
}

const cast = () => import("./kafka/cast.ts");
const extractField = () => import("./kafka/extract_field.ts");
const fields = () => import("./kafka/fields.ts");
const flatten = () => import("./kafka/flatten.ts");
const headers = () => import("./kafka/headers.ts");
const insertField = () => import("./kafka/insert_field.ts");
const maskField = () => import("./kafka/mask_field.ts");
const predicates = () => import("./kafka/predicates.ts");
const routing = () => import("./kafka/routing.ts");
const timestamps = () => import("./kafka/timestamp_converter.ts");
const logicalRouter = () => import("./debezium/logical_router.ts");
const newRecordState = () => import("./debezium/new_record_state.ts");
const outbox = () => import("./debezium/outbox_router.ts");

export const TRANSFORM_ENTRIES: readonly PluginEntry[] = [
  ...keyAndValue("Cast", async () => (await cast()).cast),
  ...keyAndValue("ExtractField", async () => (await extractField()).extractField),
  ...keyAndValue("Flatten", async () => (await flatten()).flatten),
  ...keyAndValue("HeaderFrom", async () => (await headers()).headerFrom),
  ...keyAndValue("HoistField", async () => (await fields()).hoistField),
  ...keyAndValue("InsertField", async () => (await insertField()).insertField),
  ...keyAndValue("MaskField", async () => (await maskField()).maskField),
  ...keyAndValue("ReplaceField", async () => (await fields()).replaceField),
  ...keyAndValue("SetSchemaMetadata", async () => (await fields()).setSchemaMetadata),
  ...keyAndValue("TimestampConverter", async () => (await timestamps()).timestampConverter),
  kafka("DropHeaders", async () => (await headers()).dropHeaders),
  kafka("Filter", async () => (await routing()).filter),
  kafka("InsertHeader", async () => (await headers()).insertHeader),
  kafka("RegexRouter", async () => (await routing()).regexRouter),
  kafka("TimestampRouter", async () => (await routing()).timestampRouter),
  kafka("ValueToKey", async () => (await fields()).valueToKey),
  predicate("HasHeaderKey", async () => (await predicates()).hasHeaderKey),
  predicate("RecordIsTombstone", async () => (await predicates()).recordIsTombstone),
  predicate("TopicNameMatches", async () => (await predicates()).topicNameMatches),
  debezium("ByLogicalTableRouter", async () => (await logicalRouter()).byLogicalTableRouter),
  debezium("ExtractNewRecordState", async () => (await newRecordState()).extractNewRecordState),
  debezium("ToLogicalTopicRouter", async () => (await logicalRouter()).toLogicalTopicRouter),
  debezium("outbox.EventRouter", async () => (await outbox()).eventRouter),
];
