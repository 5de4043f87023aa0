/** Finds the names in JSON, metrics and log lines, by the field that holds them or the text around them. */
import { apiKeyNameOf } from "../../config/api_keys.ts";
import { brokerConfigKey } from "../../config/broker_config.ts";
import { groupConfigKey } from "../../config/group_config.ts";
import { topicConfigKey } from "../../config/topic/topic_config.ts";
import { parsePlainJson } from "../../lib/text/plain_json.ts";

/** `text` is free text that may contain names of any kind, so it is replaced as a whole. */
export type NameKind =
  | "topic"
  | "group"
  | "client"
  | "host"
  | "user"
  | "connector"
  | "name"
  | "text";

type Name = readonly [kind: NameKind, name: string];
type Fields = Readonly<Record<string, unknown>>;

/** Fields match by their ending, so that a new one such as `sourceTopic` is covered. */
const FIELD_KINDS: readonly (readonly [NameKind, RegExp])[] = [
  ["topic", /topic(?:Name)?s?$/i],
  ["group", /group(?:Id|Name)?s?$/i],
  ["connector", /connector(?:Name)?s?$/i],
  ["client", /(?:client|transactional|instance|member|process)Ids?$|SoftwareName$/i],
  ["host", /(?:host(?:name)?|rack(?:Id)?)(?:s|Filter)?$/i],
  ["user", /(?:principal|owner|user|requester|renewer)(?:Name)?(?:s|Filter)?$/i],
  ["name", /(?:(?:resource|entity)(?:Name)?|subject|context|table|plugin|store)(?:s|Filter)?$/i],
  ["text", /(?:regex|pattern)$/i],
];

/** The type of a principal or a resource, or the slash before a Java address. */
const TYPE_PREFIX = /^(?:[A-Z][A-Za-z_]*:|\/)/;

const TEXT_PATTERNS: readonly (readonly [NameKind, RegExp])[] = [
  ["user", /\b(?:User|ApiKey):([^\s;"]*\w)/g],
  ["host", /:\/\/(?:[^\s/@]*@)?([\w.-]*\w)/g],
  ["host", /(?:^|[,@])([a-z][\w.-]*):\d+(?=$|[,:])/gi],
  ["connector", /\btask \d+ of (.{1,500}?): /g],
  ["topic", /\/([\w.-]+)-\d+(?:\.\w+-(?:delete|stray|future))?\/(?:\d{20}\.|partition\.metadata)/g],
];

/** The other fields of a connector's log line can name the tables, files and users of another system. */
const CONNECTOR_FIELDS = /^(?:time|level|message|logger|stage|class|kind|state|api|listener)$/;

/** The only names in the values of these configs are hosts. */
const TECHNICAL_CONFIG =
  /listeners$|listener\.names?$|protocol|mechanism|cipher|(?:class(?:\.name)?|type|policy|level|reset|roles|address|voters|servers|replicas|assignors|cluster\.id)$/;

/** A metric's label, or a field of a log line in the text format. */
const PAIR = /[ {,](\w+)=("(?:[^"\\]|\\.)*"|[^=]*?(?= \w+=|$))/g;

const configKey = (name: string) =>
  brokerConfigKey(name) ?? topicConfigKey(name) ?? groupConfigKey(name);

/** Whether a word is the name of a config, without a part that a user chose. */
export function isConfigName(word: string): boolean {
  return configKey(word) !== undefined && apiKeyNameOf(word) === null;
}

function* namesInConfig(name: string, value: unknown): Generator<Name> {
  const apiKey = apiKeyNameOf(name);
  if (apiKey !== null) yield ["user", apiKey];
  if (typeof value !== "string" || TECHNICAL_CONFIG.test(name)) return;
  const key = configKey(name);
  const isFreeText = key === undefined ||
    (["string", "list"].includes(key.type) && !key.in && !key.isPath && value !== key.default);
  if (isFreeText) yield [/topic(?:\.name)?$/.test(name) ? "topic" : "text", value];
}

/** Returns the kind of a field that holds a name only in some lines. */
function kindInLine(field: string, value: string, line: Fields): NameKind | undefined {
  if (field === "name" && line.type === "TopicRecord") return "topic";
  if (line.message === undefined) return;
  if (field === "name" && configKey(value) === undefined) return "name";
  if (line.connector !== undefined && !CONNECTOR_FIELDS.test(field)) return "text";
  // The reason quotes a user, a certificate or a token's claims, which appear nowhere else.
  if (line.message === "login refused" && field === "reason") return "text";
}

function* namesInString(field: string, value: string, line: Fields): Generator<Name> {
  const partition = /^(?:partitions?|log)$/.test(field) && /^([\w.-]+)-\d+$/.exec(value);
  if (partition) yield ["topic", partition[1]];
  const kind = FIELD_KINDS.find(([, pattern]) => pattern.test(field))?.[0] ??
    kindInLine(field, value, line);
  const hasType = kind === "user" || kind === "host" || /resources?$/i.test(field);
  if (kind !== undefined) yield [kind, hasType ? value.replace(TYPE_PREFIX, "") : value];
  for (const [kind, pattern] of TEXT_PATTERNS) {
    for (const [, name] of value.matchAll(pattern)) yield [kind, name];
  }
}

function* namesInValue(field: string, value: unknown, line: Fields): Generator<Name> {
  if (typeof value === "string") yield* namesInString(field, value, line);
  else if (Array.isArray(value)) {
    for (const each of value) yield* namesInValue(field, each, line);
  } else if (typeof value === "object" && value !== null) {
    const fields = value as Fields;
    if (typeof fields.name === "string") yield* namesInConfig(fields.name, fields.value);
    for (const [name, each] of Object.entries(fields)) yield* namesInValue(name, each, line);
  }
}

/** Returns the text itself if it is not a JSON object, array or string. */
function parsed(text: string): unknown {
  try {
    return /^["[{]/.test(text) ? parsePlainJson(text) : text;
  } catch (error) {
    if (error instanceof SyntaxError) return text;
    throw error;
  }
}

function fieldsOf(line: string): Fields {
  const json = parsed(line);
  if (typeof json === "object") return json as Fields;
  const message = /^\S+Z [A-Z]+ +(.*?)(?= \w+=|$)/.exec(line)?.[1];
  // The text format quotes the JSON of an object that contains "=".
  const pairs = line.matchAll(PAIR).map(([, name, text]) => {
    const value = parsed(text);
    return [name, typeof value === "string" ? parsed(value) : value];
  });
  return { ...Object.fromEntries(pairs), ...message === undefined ? { line } : { message } };
}

/** `text` is one JSON document, or lines in any format. */
export function* namesIn(text: string): Generator<Name> {
  for (const line of typeof parsed(text) === "object" ? [text] : text.split("\n")) {
    const fields = fieldsOf(line);
    yield* namesInValue("", fields, fields);
  }
}
