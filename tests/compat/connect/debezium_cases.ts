/** The configs and SQL that the `debezium` part gives to both runtimes. */
import { CDC_CASES, type CdcCase } from "../../support/connect/cdc/cases.ts";

export const AVRO = "io.confluent.connect.avro.AvroConverter";

export interface DebeziumCase extends CdcCase {
  /** The task's `problems`, which only Takhin reports, each as "CODE TABLE" (default: none). */
  readonly problems?: readonly string[];
}

const NO_SCHEMAS = {
  "key.converter": "org.apache.kafka.connect.json.JsonConverter",
  "key.converter.schemas.enable": "false",
  "value.converter": "org.apache.kafka.connect.json.JsonConverter",
  "value.converter.schemas.enable": "false",
};
const UNWRAP = {
  "transforms": "unwrap",
  "transforms.unwrap.type": "io.debezium.transforms.ExtractNewRecordState",
};

const recorded = (name: string) => CDC_CASES.find((each) => each.name === name)!;

/** Runs the tables of several type cases in one connector. */
function types(name: string, names: readonly string[], config: CdcCase["config"] = {}): CdcCase {
  const cases = names.map(recorded);
  const rename = (sql: string, i: number) => sql.replace(/(TABLE|INTO) t /g, `$1 t${i} `);
  return {
    name,
    config: Object.assign({}, ...cases.map((each) => each.config), config),
    setup: cases.map(({ setup }, i) => rename(setup, i)).join(";"),
    changes: cases.flatMap(({ changes }, i) => changes.map((sql) => rename(sql, i))),
  };
}

const DEFAULT_MODES = ["others", "decimal_precise", "time_adaptive", "binary_bytes"];
const PARTITIONED = {
  "topic.creation.default.partitions": "3",
  "topic.creation.default.replication.factor": "1",
};

/** The test tables have column names that are invalid in Avro. */
function withAvro(testCase: DebeziumCase): DebeziumCase {
  const config = {
    "key.converter": AVRO,
    "value.converter": AVRO,
    "field.name.adjustment.mode": "avro_unicode",
  };
  return { ...testCase, name: `avro_${testCase.name}`, config: { ...testCase.config, ...config } };
}

/** The cases that run with JSON and with Avro. */
const FORMAT_CASES: readonly DebeziumCase[] = [
  types("types", DEFAULT_MODES),
  types("doubles", ["decimal_double", "time_connect", "binary_base64", "unknown"]),
  types("strings", ["decimal_string", "time_isostring", "binary_hex"]),
  types("micros", ["time_microseconds", "binary_base64_url_safe"]),
  types("nanos", ["time_nanoseconds"]),
  types("micro_times", ["time_adaptive_time_microseconds"]),
  // Both runtimes omit the generated column from changes.
  { ...recorded("keys"), problems: ["column_omitted public.computed"] },
  ...["not_null", "toast"].map(recorded),
  // Avro 1.10 widens the default of a float to a double, so the default must be exact in both.
  {
    ...recorded("defaults"),
    setup: recorded("defaults").setup.replace("real DEFAULT 1.1", "real DEFAULT 1.5"),
    // The table has no primary key.
    problems: ["writes_blocked public.t"],
  },
  {
    ...recorded("identity_full"),
    name: "transforms",
    config: {
      ...UNWRAP,
      "transforms": "unwrap,rename,insert,route",
      "transforms.unwrap.delete.tombstone.handling.mode": "rewrite-with-tombstone",
      "transforms.unwrap.add.fields": "op,table",
      "transforms.unwrap.add.headers": "op,table",
      "transforms.rename.type": "org.apache.kafka.connect.transforms.ReplaceField$Value",
      "transforms.rename.renames": "note:comment",
      "transforms.insert.type": "org.apache.kafka.connect.transforms.InsertField$Value",
      "transforms.insert.topic.field": "origin",
      "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter",
      "transforms.route.regex": "(.*)\\.public\\.(.*)",
      "transforms.route.replacement": "$1.$2",
    },
  },
];

export const DEBEZIUM_CASES: readonly DebeziumCase[] = [
  ...FORMAT_CASES.flatMap((each) => [each, withAvro(each)]),
  // AvroConverter 7.0.1 fails on these schemas with "Can't redefine".
  recorded("source_types"),
  types("no_schemas", DEFAULT_MODES, { ...NO_SCHEMAS, ...PARTITIONED }),
  {
    ...recorded("identity_full"),
    name: "routed_first",
    config: {
      ...UNWRAP,
      "transforms": "route,unwrap",
      "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter",
      "transforms.route.regex": "(.*)\\.public\\.(items)",
      "transforms.route.replacement": "$1.$2",
      "transforms.unwrap.delete.tombstone.handling.mode": "rewrite-with-tombstone",
      "transforms.unwrap.add.headers": "op,table",
    },
  },
  {
    name: "outbox",
    config: {
      "transforms": "outbox",
      "transforms.outbox.type": "io.debezium.transforms.outbox.EventRouter",
      "transforms.outbox.route.topic.replacement": "outbox.${routedByValue}",
      "transforms.outbox.table.expand.json.payload": "true",
      "transforms.outbox.predicate": "isOutbox",
      "predicates": "isOutbox",
      "predicates.isOutbox.type": "org.apache.kafka.connect.transforms.predicates.TopicNameMatches",
      "predicates.isOutbox.pattern": ".*\\.events",
    },
    setup:
      `CREATE TABLE events (id uuid PRIMARY KEY, aggregatetype text, aggregateid text, payload jsonb);
      INSERT INTO events VALUES (md5('a')::uuid, 'order', '1', '{"a": 1, "b": ["x"]}')`,
    changes: [
      `INSERT INTO events VALUES (md5('b')::uuid, 'user', '2', '{"c": {"d": 1.5}}')`,
      "DELETE FROM events",
    ],
  },
  {
    name: "ddl",
    config: {},
    // The child starts empty, because only Debezium's snapshot repeats its rows in the parent's topic.
    setup: `CREATE TABLE "Größe" ("ü" int PRIMARY KEY, old text, m mood);
      CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (v text) INHERITS (parent);
      INSERT INTO "Größe" VALUES (1, 'a', 'ok'); INSERT INTO parent VALUES (1)`,
    changes: [
      `ALTER TABLE "Größe" DROP old, ADD added numeric(4,1); UPDATE "Größe" SET added = 1.5`,
      "CREATE TABLE late (a text, b int, PRIMARY KEY (b, a)); INSERT INTO late VALUES ('a', 1)",
      "INSERT INTO child VALUES (2, 'b'); DELETE FROM late",
    ],
    // A child table does not inherit the primary key.
    problems: ["writes_blocked public.child"],
  },
];
