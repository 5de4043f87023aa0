import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { BROKER_CONFIGS } from "../../config/broker/mod.ts";
import { ConfigError } from "../../config/parse.ts";
import { collectConfig } from "./file_source.ts";
import { configValues } from "./sources.ts";

interface Sources {
  readonly file?: [name: string, text: string];
  readonly environment?: Record<string, string>;
  readonly set?: Record<string, string>;
}

/** Returns the merged values and warnings. Replaces the file's path with `PATH` in messages. */
function collect({ file, environment = {}, set = {} }: Sources) {
  const directory = Deno.makeTempDirSync({ prefix: "takhin_" });
  const path = file === undefined ? undefined : `${directory}/${file[0]}`;
  if (path !== undefined) Deno.writeTextFileSync(path, file![1]);
  const warnings: string[] = [];
  const local = (text: string) => text.replaceAll(path ?? directory, "PATH");
  try {
    const settings = Object.entries(set);
    const warn = (message: string) => warnings.push(local(message));
    return {
      values: configValues(collectConfig({ file: path, environment, settings, warn })),
      warnings,
    };
  } catch (error) {
    if (error instanceof Error) error.message = local(error.message);
    throw error;
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}

const yaml = (text: string) => collect({ file: ["node.yaml", text] }).values;

function rejectionOf(sources: Sources): string {
  return assertThrows(() => collect(sources), ConfigError).message;
}

Deno.test("config sources: the environment overrides the file, and --set overrides both", () => {
  const file: [string, string] = [
    "node.yaml",
    "node.id: 1\nlog.dirs: /file\nnum.partitions: 1\n",
  ];
  const environment = { TAKHIN_LOG_DIRS: "/environment", TAKHIN_NUM_PARTITIONS: "2" };
  const set = { "num.partitions": "3" };
  assertEquals(collect({ file, environment, set }).values, {
    "node.id": "1",
    "log.dirs": "/environment",
    "num.partitions": "3",
  });
  assertEquals(collect({}).values, {});
});

Deno.test("config sources: YAML supports nested keys and lists", () => {
  const expected = {
    "node.id": "7",
    "log.dirs": "/a,/b",
    "log.retention.ms": "-1",
    "auto.create.topics.enable": "false",
    "listener.name.outside.ssl.client.auth": "none",
  };
  assertEquals(
    yaml(`
      node: { id: 7 }
      log:
        dirs: [/a, /b]
        retention.ms: -1
      auto.create.topics.enable: false
      listener.name.outside:
        ssl.client.auth: none
    `),
    expected,
  );
  assertEquals(yaml("# nothing\n"), {});
  assertEquals(yaml("broker.rack:\n"), { "broker.rack": "" });
});

Deno.test("config sources: YAML scalars are not converted", () => {
  const text = 'node.id: 007\nbroker.rack: 1e3\nmetadata.log.dir: yes\nlog.dirs: "0x10"\n';
  assertEquals(yaml(text), {
    "node.id": "007",
    "broker.rack": "1e3",
    "metadata.log.dir": "yes",
    "log.dirs": "0x10",
  });
});

Deno.test("config sources: an unknown key in YAML is rejected with a suggestion", () => {
  const message = rejectionOf({ file: ["node.yaml", "log.dir: /a\nnum.partition: 3\n"] });
  assert(
    message.includes("PATH:2: unknown key num.partition; did you mean num.partitions?"),
    message,
  );
  assert(message.includes("config list"), message);
  const nested = rejectionOf({ file: ["node.yaml", "log: { drs: /a }\n"] });
  assert(nested.includes("unknown key log.drs; did you mean log.dir"), nested);
  const unrelated = rejectionOf({ file: ["node.yaml", "completely.different.thing: 1\n"] });
  assert(!unrelated.includes("did you mean"), unrelated);
});

Deno.test("config sources: an unknown key in .properties is a warning, as in Kafka", () => {
  const text = "# Kafka's own\nnode.id=3\nzookeeper.connect=localhost:2181\nlog.dirs = /a , /b\n";
  assertEquals(collect({ file: ["server.properties", text] }), {
    values: { "node.id": "3", "log.dirs": "/a , /b" },
    warnings: ["PATH:3: unknown key zookeeper.connect is ignored"],
  });
});

Deno.test("config sources: unknown keys in the environment and --set are rejected", () => {
  const environment = rejectionOf({ environment: { TAKHIN_NUM_PARTITION: "1" } });
  assert(environment.includes("TAKHIN_NUM_PARTITION"), environment);
  assert(environment.includes("did you mean num.partitions?"), environment);
  const set = rejectionOf({ set: { "log.dirz": "/a" } });
  assert(set.includes("--set: unknown key log.dirz; did you mean log.dir"), set);
});

Deno.test("config sources: environment variables without the TAKHIN_ prefix are ignored", () => {
  const environment = { PATH: "/bin", KAFKA_LOG_DIRS: "/a", takhin_log_dirs: "/b" };
  assertEquals(collect({ environment }).values, {});
});

Deno.test("config sources: an unreadable or malformed file is reported", () => {
  const missing = assertThrows(() => {
    collectConfig({ file: "/does/not/exist", settings: [], environment: {}, warn() {} });
  }, ConfigError);
  assert(missing.message.startsWith("--config: cannot read /does/not/exist"), missing.message);
  const broken = rejectionOf({ file: ["node.yaml", "a: [1\nb: }"] });
  assert(broken.startsWith("--config: PATH is not valid YAML"), broken);
  assertEquals(broken.split("\n").length, 1);
  const list = rejectionOf({ file: ["node.yaml", "- node.id\n"] });
  assert(list.includes('PATH is not valid YAML: expected "key: value" lines'), list);
  const deep = rejectionOf({ file: ["node.yaml", "log.dirs: [[/a]]\n"] });
  assert(deep.includes("log.dirs: a list can only contain scalar values"), deep);
});

Deno.test("config sources: an invalid value is reported with its origin and likely cause", () => {
  const properties = (line: string) =>
    rejectionOf({ file: ["a.properties", `node.id=1\n${line}\n`] });
  const invalid = "Invalid value";
  const cases: [message: string, prefix: string, cause: string][] = [
    [properties("num.partitions=0"), `PATH:2: ${invalid} 0`, "Value must be at least 1"],
    [properties('num.partitions="3"'), `PATH:2: ${invalid} "3"`, "remove them"],
    [properties("num.partitions=3 # three"), `PATH:2: ${invalid} 3 #`, "to a separate line"],
    [properties('log.dirs="/data"'), "PATH:2: log.dirs: ", "remove them"],
    [rejectionOf({ set: { "num.partitions": "x" } }), `--set: ${invalid} x`, "Not a number"],
    [
      rejectionOf({ environment: { TAKHIN_NUM_PARTITIONS: "'3'" } }),
      `TAKHIN_NUM_PARTITIONS: ${invalid} '3'`,
      "remove them",
    ],
  ];
  for (const [message, prefix, cause] of cases) {
    assert(message.startsWith(prefix) && message.includes(cause), message);
  }
});

Deno.test("config sources: quotes and comments inside a string value cause a warning", () => {
  const text = 'broker.rack="r1"\nmetadata.log.dir=/data # fast disk\n';
  const { values, warnings } = collect({ file: ["server.properties", text] });
  assertEquals(values["broker.rack"], '"r1"');
  assertEquals(warnings, [
    "PATH:1: broker.rack: the quotes are part of the value; remove them",
    "PATH:2: metadata.log.dir: the text after # is part of the value; move the comment to a " +
    "separate line",
  ]);
});

Deno.test("config sources: a value that --set overrides is not validated", () => {
  const file: [string, string] = ["node.yaml", "num.partitions: many\n"];
  assertEquals(collect({ file, set: { "num.partitions": "3" } }).values, { "num.partitions": "3" });
});

Deno.test("config sources: ~ expands to the home directory in every source", () => {
  const HOME = "/home/ada";
  const names = (value: string) => [
    collect({ environment: { HOME }, set: { "log.dirs": value } }).values["log.dirs"],
    collect({ environment: { HOME, TAKHIN_LOG_DIRS: value } }).values["log.dirs"],
    collect({ environment: { HOME }, file: ["a.properties", `log.dirs=${value}`] })
      .values["log.dirs"],
    collect({ environment: { HOME }, file: ["a.yaml", `log.dirs: "${value}"`] }).values["log.dirs"],
  ];
  const same = (value: string) => [value, value, value, value];
  assertEquals(names("~/data"), same("/home/ada/data"));
  assertEquals(names("/a, ~/b,~"), same("/a, /home/ada/b,/home/ada"));
  for (const relative of ["data", "./~/data", "~data", "a/~", "/a~"]) {
    assertEquals(names(relative), same(relative));
  }
});

Deno.test("config sources: ~ is expanded for every path key, and for no other key", () => {
  const named = Object.entries(BROKER_CONFIGS)
    .filter(([name, { type }]) =>
      type !== "int" && /(\.dirs?|\.location|\.file|class\.path|kinit\.cmd)$/.test(name)
    )
    .map(([name]) => name);
  assertEquals(named.length, 18);
  const set = Object.fromEntries(named.map((name) => [name, "~/x"]));
  const { values } = collect({ environment: { HOME: "/home/ada" }, set });
  assertEquals([...new Set(Object.values(values))], ["/home/ada/x"]);
  const other = collect({ environment: { HOME: "/home/ada" }, set: { "broker.rack": "~/x" } });
  assertEquals(other.values, { "broker.rack": "~/x" });
});

Deno.test("config sources: ~ is rejected if HOME is unset, and a lone ~ in YAML is null", () => {
  const message = rejectionOf({ set: { "log.dirs": "~/data" } });
  assertEquals(
    message,
    "--set: log.dirs: cannot expand ~ because HOME is not set; use the full path",
  );
  const file: [string, string] = ["node.yaml", "log.dirs: ~\n"];
  const empty = rejectionOf({ file, environment: { HOME: "/home/ada" } });
  assert(empty.startsWith("PATH:1: ") && empty.includes("must not be empty"), empty);
});

Deno.test("config sources: providers resolve values from files, directories and environment variables", () => {
  // A backslash would be an escape in the properties file.
  const directory = Deno.makeTempDirSync({ prefix: "takhin_" }).replaceAll("\\", "/");
  Deno.writeTextFileSync(`${directory}/secrets.properties`, "password=a:b\n");
  const classes = "org.apache.kafka.common.config.provider";
  const lines = (password: string) =>
    [
      "config.providers=file,dir,env",
      `config.providers.file.class=${classes}.FileConfigProvider`,
      `config.providers.dir.class=${classes}.DirectoryConfigProvider`,
      `config.providers.env.class=${classes}.EnvVarConfigProvider`,
      `ssl.key.password=${password}`,
    ].join("\n");
  const environment = { WORD: "w" };
  const password = (text: string) =>
    collect({ file: ["a.properties", lines(text)], environment }).values["ssl.key.password"];
  assertEquals(
    password(`<\${file:${directory}/secrets.properties:password}\${env:WORD}>`),
    "<a:bw>",
  );
  assertEquals(password(`\${dir:${directory}:secrets.properties}`), "password=a:b\n");
  assertEquals(password("${other:x}"), "${other:x}");
  assertEquals(
    rejectionOf({ file: ["a.properties", lines("${env:NONE}")], environment }),
    "PATH:5: ssl.key.password: cannot resolve ${env:NONE}: value not found",
  );
  assertEquals(
    rejectionOf({ set: { "config.providers": "a" } }),
    "config.providers.a.class must be one of FileConfigProvider, DirectoryConfigProvider, " +
      "EnvVarConfigProvider",
  );
  Deno.removeSync(directory, { recursive: true });
});
