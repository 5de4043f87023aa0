/** The requests that Kafka Connect and Takhin must respond to alike, in order. `DIR` is a directory for files. */
import { IF_CLASS_IS_JAVA } from "../../../connect/config/java_workers.ts";

export interface RestCase {
  /** The method and the path. */
  readonly request: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** Repeats a GET until its body matches. */
  readonly until?: RegExp;
  /** The part of the body to compare (default: all of it). */
  readonly view?:
    | "none"
    | "errors"
    | "invalid keys"
    | "validation"
    | "definitions"
    | "plugins"
    | "states"
    | "without problems"
    | "first line";
  /** Takhin's status if it deliberately differs. The bodies are then not compared. */
  readonly takhinStatus?: number;
  /** Text that Takhin must add to Kafka Connect's message. */
  readonly takhinAdvice?: string;
}

export const SOURCE = "org.apache.kafka.connect.file.FileStreamSourceConnector";
export const SINK = "org.apache.kafka.connect.file.FileStreamSinkConnector";
const TRANSFORMS = "org.apache.kafka.connect.transforms";

const source = { "connector.class": SOURCE, file: "DIR/in.txt", topic: "lines" };
const sink = { "connector.class": SINK, file: "DIR/out.txt", topics: "lines" };

const post = (body: unknown, more?: Partial<RestCase>): RestCase => (
  { request: "POST /connectors", body, ...more }
);
const stopped = (name: unknown, config: object = source, more?: Partial<RestCase>) =>
  post({ name, config, initial_state: "STOPPED" }, more);
const plain = (...requests: string[]): RestCase[] => requests.map((request) => ({ request }));

/** Kafka Connect responds with 500 and the text of a Java exception. */
const MALFORMED = { takhinStatus: 400 };

const JAVA_CLASS = { takhinAdvice: ` ${IF_CLASS_IS_JAVA}` };

const ROUTING: readonly RestCase[] = [
  { request: "GET /", until: /"version":"4\.3\.1"/ },
  ...plain("GET /health", "GET /connectors", "GET /connectors/", "HEAD /connectors"),
  ...plain("GET /connectors?expand=status", "GET /nothing", "GET /connectors/x/nothing"),
  ...plain("DELETE /", "PUT /connectors", "POST /connectors/x", "GET /connectors/x/pause"),
  ...plain("GET /connectors/x/tasks/a/status", "GET /connectors/x/tasks/99999999999/status"),
  ...plain("GET /connectors/x/tasks-config", "GET /connectors/x/tasks/-1/status"),
  { request: "GET /connectors", headers: { accept: "text/html" }, view: "none" },
  post({}, { headers: { "content-type": "text/plain" } }),
  post({}, { headers: { "content-type": "application/x-www-form-urlencoded" } }),
];

const UNKNOWN_CONNECTOR: readonly RestCase[] = [
  ...["", "/config", "/status", "/tasks", "/tasks/0/status", "/topics", "/offsets"]
    .map((path) => ({ request: `GET /connectors/x${path}` })),
  ...["/pause", "/resume", "/stop", "/topics/reset"]
    .map((path) => ({ request: `PUT /connectors/x${path}` })),
  ...["/restart", "/restart?includeTasks=true", "/tasks/0/restart"]
    .map((path) => ({ request: `POST /connectors/x${path}` })),
  ...plain("DELETE /connectors/x", "DELETE /connectors/x/offsets"),
  { request: "PUT /connectors/x/pause", headers: { "content-type": "text/plain" } },
  { request: "PATCH /connectors/x/config", body: { a: "b" } },
  { request: "PATCH /connectors/x/offsets", body: { offsets: [] } },
  { request: "PATCH /connectors/x/offsets", body: {} },
  { request: "PATCH /connectors/x/offsets", body: { offsets: [{ partition: {}, offset: {} }] } },
];

const BAD_BODIES: readonly RestCase[] = [
  ...["", "{", "[]", "null", '"a"', "{}", '{"name":"a"}'].map((body) => post(body, MALFORMED)),
  post({ name: "a", config: { ...source, nested: {} } }, MALFORMED),
  post({ name: "a", config: { ...source, list: ["a"] } }, MALFORMED),
  post({ name: "a", config: source, initial_state: "ASLEEP" }, MALFORMED),
  { request: "PUT /connectors/a/config", body: "", ...MALFORMED },
  { request: "PUT /connectors/a/config", body: { name: "a", config: source }, ...MALFORMED },
  post({ name: "a", config: {} }, { view: "none" }),
  post({ name: "a", config: { "connector.class": "Missing" } }, { view: "first line" }),
  post({ name: "a", config: { ...source, name: "b" } }),
  post({ name: "a", config: { ...source, extra: null } }),
  post({ name: "a", config: { ...source, "tasks.max": 0, "batch.size": "many" } }),
  post({ name: "a", config: { "connector.class": SINK, file: "DIR/out.txt" } }),
  post({ config: source }),
  post({ name: "  ", config: source }),
  post({ name: "a\nb", config: source }, { view: "first line" }),
  { request: "PUT /connectors/a/config", body: { ...source, name: "b" } },
  { request: "GET /connectors" },
];

const ODD_NAMES = ["a b", "é漢😀", "a+b", "a?b#c", "a:b@c,d=e&f", "__proto__"];

const NAMES_AND_VALUES: readonly RestCase[] = [
  ...ODD_NAMES.flatMap((name) => [
    stopped(name),
    ...plain(`GET /connectors/${encodeURIComponent(name)}`),
    ...plain(`DELETE /connectors/${encodeURIComponent(name)}`),
  ]),
  stopped("  padded "),
  stopped(17),
  post(
    `{"name":"values","initial_state":"stopped","config":{"connector.class":"FileStreamSource",` +
      `"file":"DIR/in.txt","topic":"t","tasks.max":1,"a":true,"b":1.50,"c":1e3,` +
      `"d":9007199254740993,"e":"","e":"last","__proto__":"p"}}`,
  ),
  post(
    { name: "extra", config: source, initial_state: "STOPPED", tasks: [], type: "source" },
    MALFORMED,
  ),
  ...plain("GET /connectors/values/config", "GET /connectors/padded/", "GET /connectors"),
  { request: "GET /connectors/values/status", until: /STOPPED/ },
  ...plain("GET /connectors?expand=info&expand=other", "GET /connectors?expand"),
  ...["padded", "17", "values"].map((name) => ({ request: `DELETE /connectors/${name}` })),
];

const validate = (config: object, more?: Partial<RestCase>): RestCase => ({
  request: `PUT /connector-plugins/${
    "topics" in config ? "FileStreamSink" : "FileStreamSourceConnector"
  }/config/validate`,
  body: { name: "v", ...config },
  view: "errors",
  ...more,
});

/** Kafka Connect words these errors differently, or adds a second one about a null value. */
const INVALID_KEYS = { view: "invalid keys" } as const;

const router = {
  "transforms": "r",
  "transforms.r.type": `${TRANSFORMS}.RegexRouter`,
  "transforms.r.regex": "(.*)",
  "transforms.r.replacement": "x-$1",
};

const PLUGINS: readonly RestCase[] = [
  { request: "GET /connector-plugins", view: "plugins" },
  { request: "GET /connector-plugins/?connectorsOnly=false", view: "plugins" },
  { request: "GET /connector-plugins/FileStreamSource/config", view: "definitions" },
  { request: `GET /connector-plugins/${SINK}/config`, view: "definitions" },
  { request: `GET /connector-plugins/${TRANSFORMS}.Cast$Value/config`, view: "definitions" },
  { request: "GET /connector-plugins/RegexRouter/config", view: "definitions" },
  { request: "GET /connector-plugins/TopicNameMatches/config", view: "definitions" },
  ...plain("GET /connector-plugins/Missing/config", "GET /connector-plugins/Value/config"),
  validate({ ...source, ...router, transforms: " r ", "tasks.max": " +2" }, { view: "validation" }),
  validate({ ...sink, "errors.log.enable": "TRUE", topics: "a , b" }, { view: "validation" }),
  validate({ "connector.class": SOURCE, file: "DIR/in.txt", name: undefined }),
  validate({ topic: "t" }, MALFORMED),
  validate({ ...source, "connector.class": SINK }),
  validate({ ...source, "tasks.max": "x", "errors.log.enable": "x", extra: null }, INVALID_KEYS),
  validate({ ...sink, "topics.regex": "a.*" }),
  validate({ ...sink, "errors.deadletterqueue.topic.name": "lines" }),
  validate({ ...source, "key.converter": "Missing" }, JAVA_CLASS),
  validate({ ...source, "value.converter": "StringConverter" }),
  validate({
    ...source,
    "value.converter": "JsonConverter",
    "value.converter.schemas.enable": "x",
  }, INVALID_KEYS),
  validate({ ...source, transforms: "r" }),
  validate({ ...source, transforms: "r", "transforms.r.type": "Missing" }, JAVA_CLASS),
  validate({ ...source, ...router, "transforms.r.regex": undefined }, INVALID_KEYS),
  validate({ ...source, ...router, "transforms.r.negate": "true" }),
  validate({ ...source, ...router, transforms: "r,r" }, INVALID_KEYS),
  validate({ ...source, predicates: "p", "predicates.p.type": "TopicNameMatches" }, INVALID_KEYS),
];

const ALL_RUNNING = /"RUNNING".*"RUNNING"/;
const sourceOffsets = (offset: unknown) => ({
  offsets: [{ partition: { filename: "DIR/in.txt" }, offset }],
});
const sinkOffsets = (partition: unknown, offset: unknown): RestCase => (
  { request: "PATCH /connectors/out/offsets", body: { offsets: [{ partition, offset }] } }
);
const LINES = { kafka_topic: "lines", kafka_partition: 0 };

const LIFECYCLE: readonly RestCase[] = [
  post({ name: "in", config: source }),
  { request: "GET /connectors/in/status", until: ALL_RUNNING },
  post({ name: "in", config: source }),
  { request: "GET /connectors/in/offsets", until: /"position":6/ },
  { request: "PUT /connectors/out/config", body: sink },
  // Takhin's source also writes a transaction marker.
  { request: "GET /connectors/out/offsets", until: /"kafka_offset":[34]/, view: "none" },
  { request: "GET /connectors/out/status", until: ALL_RUNNING },
  { request: "GET /connectors/in/topics", until: /lines/ },
  { request: "GET /connectors/out/topics", until: /lines/ },
  ...plain("GET /connectors?expand=status&expand=info", "GET /connectors/in/tasks/0/status"),
  ...plain("GET /connectors/in/tasks/1/status", "POST /connectors/in/tasks/1/restart"),
  { request: "GET /connectors/in/tasks", view: "none" },
  ...plain("PUT /connectors/in/topics/reset", "DELETE /connectors/in/offsets"),
  { request: "GET /connectors/in/topics", until: /\[\]/ },
  ...plain("POST /connectors/in/restart?onlyFailed=true&includeTasks=true"),
  ...plain(
    "POST /connectors/in/restart?onlyFailed=TRUE",
    "POST /connectors/in/restart?includeTasks",
  ),
  { request: "GET /connectors/in/status", until: ALL_RUNNING },
  ...plain("POST /connectors/in/restart?includeTasks=true"),
  { request: "GET /connectors/in/status", until: ALL_RUNNING },
  ...plain("POST /connectors/in/tasks/0/restart", "PUT /connectors/in/pause"),
  { request: "GET /connectors/in/status", until: /"PAUSED".*"PAUSED"/ },
  ...plain("PUT /connectors/in/resume"),
  { request: "GET /connectors/in/status", until: ALL_RUNNING },
  { request: "PUT /connectors/in/config", body: { ...source, note: "a" } },
  { request: "GET /connectors/in/config", until: /note/ },
  { request: "PATCH /connectors/in/config", body: { note: null, other: 2, missing: null } },
  { request: "PATCH /connectors/in/config", body: { topic: null } },
  ...plain("PUT /connectors/in/stop", "PUT /connectors/out/stop"),
  { request: "GET /connectors/in/status", until: /STOPPED.*"tasks":\[\]/ },
  { request: "GET /connectors/out/status", until: /STOPPED.*"tasks":\[\]/ },
  ...plain("GET /connectors/in", "GET /connectors/in/tasks"),
];

const OFFSETS: readonly RestCase[] = [
  { request: "PATCH /connectors/in/offsets", body: sourceOffsets({ position: 2 }) },
  { request: "PATCH /connectors/in/offsets", body: sourceOffsets({ position: -1 }), ...MALFORMED },
  { request: "PATCH /connectors/in/offsets", body: sourceOffsets({ position: {} }), ...MALFORMED },
  ...plain("GET /connectors/in/offsets"),
  { request: "PATCH /connectors/in/offsets", body: sourceOffsets(null) },
  ...plain("GET /connectors/in/offsets"),
  { request: "PATCH /connectors/in/offsets", body: sourceOffsets({ position: 4 }) },
  ...plain("DELETE /connectors/in/offsets", "GET /connectors/in/offsets"),
  sinkOffsets({ ...LINES, kafka_partition: "0" }, { kafka_offset: "1" }),
  ...plain("GET /connectors/out/offsets"),
  sinkOffsets(null, null),
  sinkOffsets({ kafka_topic: "lines" }, null),
  sinkOffsets({ ...LINES, kafka_topic: null }, null),
  sinkOffsets({ ...LINES, kafka_partition: null }, null),
  sinkOffsets({ ...LINES, kafka_partition: "x" }, null),
  sinkOffsets(LINES, {}),
  sinkOffsets(LINES, { kafka_offset: 1.5 }),
  { ...sinkOffsets(LINES, { kafka_offset: -2 }), ...MALFORMED },
  sinkOffsets(LINES, null),
  ...plain("GET /connectors/out/offsets", "DELETE /connectors/out/offsets"),
  ...plain("DELETE /connectors/out/offsets", "DELETE /connectors/out", "DELETE /connectors/in"),
  ...plain("GET /connectors"),
];

const TASK_FAILED = /"RUNNING".*"FAILED"/;

const FAILURES: readonly RestCase[] = [
  post({
    name: "text",
    config: { ...source, topic: "text", "value.converter": "StringConverter" },
  }),
  { request: "GET /connectors/text/offsets", until: /"position":6/ },
  post({ name: "json", config: { ...sink, topics: "text" } }),
  { request: "GET /connectors/json/status", until: TASK_FAILED },
  ...plain("GET /connectors/json/tasks/0/status"),
  // Takhin commits the position of the bad record.
  { request: "GET /connectors/json/offsets", until: /\[\]|"kafka_offset":0\}/, view: "none" },
  { request: "POST /connectors/json/restart?includeTasks=true&onlyFailed=true", view: "states" },
  { request: "GET /connectors/json/status", until: TASK_FAILED },
  {
    request: "PATCH /connectors/json/config",
    body: { "value.converter": "StringConverter", "tasks.max": 2 },
    headers: { "content-type": "application/json; charset=UTF-8" },
  },
  { request: "GET /connectors/json/status", until: /("RUNNING".*){3}/ },
  post({ name: "paused", config: sink, initial_state: "PAUSED" }),
  { request: "GET /connectors/paused/status", until: /"PAUSED"/ },
  ...plain("GET /connectors/paused", "PUT /connectors/paused/resume"),
  { request: "GET /connectors/paused/status", until: ALL_RUNNING },
  ...plain("PUT /connectors/paused/stop"),
  { request: "GET /connectors/paused/status", until: /STOPPED.*"tasks":\[\]/ },
  ...plain("PUT /connectors/paused/pause"),
  { request: "GET /connectors/paused/status", until: /"PAUSED"/ },
];

export const REST_CASES: Readonly<Record<string, readonly RestCase[]>> = {
  "routing": ROUTING,
  "unknown connectors": UNKNOWN_CONNECTOR,
  "invalid bodies": BAD_BODIES,
  "names and values": NAMES_AND_VALUES,
  "plugins and validation": PLUGINS,
  "lifecycle": LIFECYCLE,
  "offsets": OFFSETS,
  "failed tasks": FAILURES,
};
