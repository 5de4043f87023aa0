import { systemClock } from "../../lib/async/clock.ts";
import { assert, assertEquals, assertStringIncludes } from "../../lib/testing/assert.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { key } from "../config/config_def.ts";
import { ConfigError, RetriableError } from "../data/errors.ts";
import { BUILT_IN_PLUGINS, Catalog } from "../plugins/catalog.ts";
import type { JobEnvironment } from "../plugins/job_environment.ts";
import type { SchemaRegistry, SourceConnector } from "../plugins/plugin.ts";
import { validateConfig } from "./validate.ts";

const SECRET = "hunter2:hunter3";

const source: SourceConnector = {
  type: "source",
  tasksMax: 2,
  config: {
    host: key.string({ doc: "" }),
    port: key.int({ doc: "", default: "1" }),
    password: key.password({ doc: "", default: null }),
    script: key.unsupported("Remove it."),
  },
  validate({ host }) {
    if (host === "down") throw new RetriableError("connection refused");
    return Promise.resolve(
      host === "old" ? [{ key: "host", severity: "warning", message: "old" }] : [],
    );
  },
  read: () => ReadableStream.from([]),
};

const catalog = new Catalog([
  ...BUILT_IN_PLUGINS,
  {
    className: "x.TestConnector",
    type: "source",
    version: "7",
    load: () => Promise.resolve(source),
  },
]);

const environment: JobEnvironment = {
  context: {
    clock: systemClock,
    logger: new LogRecorder(),
    fileDirectories: [],
    protectedPaths: [],
    registry: {} as SchemaRegistry,
  },
  pluginDirectories: [],
  resolve(config) {
    const [[name, text]] = Object.entries(config);
    const value = { "${env:SECRET}": SECRET, "${env:PORT}": "5432" }[text];
    if (value === undefined) return Promise.reject(new ConfigError(name, `${text} is not allowed`));
    return Promise.resolve({ [name]: value });
  },
};

async function validate(config: Readonly<Record<string, string | null>>) {
  const entries = Object.entries({ name: "a", "connector.class": "Test", host: "h", ...config });
  const result = await validateConfig(entries, catalog, environment);
  const values = new Map(result.report.configs.map(({ value }) => [value.name, value]));
  const invalid = [...values.values()].filter(({ errors }) => errors.length > 0);
  return { ...result, values, invalidKeys: invalid.map(({ name }) => name).sort() };
}

const CAST = {
  transforms: "c",
  "transforms.c.type": "org.apache.kafka.connect.transforms.Cast$Value",
};

Deno.test("validation: a valid config gets the plugin's task limit, and warnings do not fail it", async () => {
  const { connector, values } = await validate({ "tasks.max": "5", host: "old", unknown: "x" });
  assertEquals(connector, { type: "source", pluginVersion: "7", taskCount: 2 });
  assertEquals(values.get("host")?.warnings, ["old"]);
});

Deno.test("validation: reports each invalid key under its full name", async () => {
  const cases: [Record<string, string | null>, string[]][] = [
    [{ port: "x", "tasks.max": "0", extra: null }, ["extra", "port", "tasks.max"]],
    [{ script: "x" }, ["script"]],
    [{ host: "down" }, ["connector.class"]],
    [{ host: "down", port: "x" }, ["port"]],
    [{ "producer.override.bootstrap.servers": "h:1" }, ["producer.override.bootstrap.servers"]],
    [{ "key.converter": "RegexRouter" }, ["key.converter"]],
    [{ "key.converter": "SimpleHeaderConverter" }, ["key.converter"]],
    [{ "value.converter.schemas.enable": "x" }, ["value.converter.schemas.enable"]],
    [{ transforms: "c", "transforms.c.type": "" }, ["transforms.c.type"]],
    [CAST, ["transforms.c.spec"]],
    [{ ...CAST, "transforms.c.spec": "a:nothing" }, ["transforms.c.spec"]],
    [{ ...CAST, "transforms.c.spec": "int8", "transforms.c.predicate": "p" }, [
      "transforms.c.predicate",
    ]],
    [{ predicates: "p", "predicates.p.type": "TopicNameMatches" }, ["predicates.p.pattern"]],
  ];
  for (const [config, expected] of cases) {
    const { invalidKeys, connector, report } = await validate(config);
    assertEquals([invalidKeys, report.error_count, connector], [expected, expected.length, null]);
  }
});

Deno.test("validation: checks resolved values, and shows the variables instead", async () => {
  const { connector, values } = await validate({ port: "${env:PORT}", password: "plain" });
  assert(connector !== null);
  assertEquals([values.get("port")?.value, values.get("password")?.value], [
    "${env:PORT}",
    "[hidden]",
  ]);
  const denied = await validate({ port: "${env:OTHER}" });
  assertEquals(denied.values.get("port")?.errors, ["${env:OTHER} is not allowed"]);
});

Deno.test("validation: the report contains no part of a secret, whichever key uses it", async () => {
  const keys = ["port", "script", "name", "predicates", "key.converter", "transforms.c.spec"];
  keys.push("topic.creation.default.partitions", "errors.tolerance", "transforms.c.predicate");
  const { report, invalidKeys } = await validate({
    ...CAST,
    "topic.creation.groups": "g",
    ...Object.fromEntries(keys.map((name) => [name, "${env:SECRET}"])),
  });
  for (const name of keys) assertStringIncludes(` ${invalidKeys.join(" ")} `, ` ${name} `);
  assertEquals(JSON.stringify(report).match(/.{0,120}hunter.{0,20}/)?.[0], undefined);
});
