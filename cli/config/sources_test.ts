import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { BROKER_CONFIGS } from "../../config/broker/mod.ts";
import { ConfigError } from "../../config/parse.ts";
import { gatherConfig, valuesOf } from "./sources.ts";

interface Sources {
  readonly file?: [name: string, text: string];
  readonly environment?: Record<string, string>;
  readonly set?: Record<string, string>;
}

/** What sources give, and what they warn of; `PATH` stands for the file's path. */
function collect({ file, environment = {}, set = {} }: Sources) {
  const folder = Deno.makeTempDirSync({ prefix: "takhin_" });
  const path = file === undefined ? undefined : `${folder}/${file[0]}`;
  if (path !== undefined) Deno.writeTextFileSync(path, file![1]);
  const warnings: string[] = [];
  const local = (text: string) => text.replaceAll(path ?? folder, "PATH");
  try {
    const settings = Object.entries(set);
    const warn = (message: string) => warnings.push(local(message));
    return {
      values: valuesOf(gatherConfig({ file: path, environment, settings, warn })),
      warnings,
    };
  } catch (error) {
    if (error instanceof Error) error.message = local(error.message);
    throw error;
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

const yaml = (text: string) => collect({ file: ["node.yaml", text] }).values;

function refused(sources: Sources): string {
  return assertThrows(() => collect(sources), ConfigError).message;
}

Deno.test("config sources: the environment wins over the file, --set over both", () => {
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

Deno.test("config sources: in YAML keys may be nested, and lists are lists", () => {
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

Deno.test("config sources: values keep the text that was written", () => {
  const text = 'node.id: 007\nbroker.rack: 1e3\nmetadata.log.dir: yes\nlog.dirs: "0x10"\n';
  assertEquals(yaml(text), {
    "node.id": "007",
    "broker.rack": "1e3",
    "metadata.log.dir": "yes",
    "log.dirs": "0x10",
  });
});

Deno.test("config sources: an unknown key in YAML is refused, with what may have been meant", () => {
  const message = refused({ file: ["node.yaml", "log.dir: /a\nnum.partition: 3\n"] });
  assert(
    message.includes("PATH:2: unknown key num.partition; did you mean num.partitions?"),
    message,
  );
  assert(message.includes("config list"), message);
  const nested = refused({ file: ["node.yaml", "log: { drs: /a }\n"] });
  assert(nested.includes("unknown key log.drs; did you mean log.dir"), nested);
  const strange = refused({ file: ["node.yaml", "completely.different.thing: 1\n"] });
  assert(!strange.includes("did you mean"), strange);
});

Deno.test("config sources: an unknown key in .properties is a warning, as in Kafka", () => {
  const text = "# Kafka's own\nnode.id=3\nzookeeper.connect=localhost:2181\nlog.dirs = /a , /b\n";
  assertEquals(collect({ file: ["server.properties", text] }), {
    values: { "node.id": "3", "log.dirs": "/a , /b" },
    warnings: ["PATH:3: unknown key zookeeper.connect is ignored"],
  });
});

Deno.test("config sources: unknown keys of environment and --set are refused", () => {
  const environment = refused({ environment: { TAKHIN_NUM_PARTITION: "1" } });
  assert(environment.includes("TAKHIN_NUM_PARTITION"), environment);
  assert(environment.includes("did you mean num.partitions?"), environment);
  const set = refused({ set: { "log.dirz": "/a" } });
  assert(set.includes("--set: unknown key log.dirz; did you mean log.dir"), set);
});

Deno.test("config sources: other programs' variables are left alone", () => {
  const environment = { PATH: "/bin", KAFKA_LOG_DIRS: "/a", takhin_log_dirs: "/b" };
  assertEquals(collect({ environment }).values, {});
});

Deno.test("config sources: a file that cannot be read or is none is told", () => {
  const missing = assertThrows(() => {
    gatherConfig({ file: "/does/not/exist", settings: [], environment: {}, warn() {} });
  }, ConfigError);
  assert(missing.message.startsWith("--config: cannot read /does/not/exist"), missing.message);
  const broken = refused({ file: ["node.yaml", "a: [1\nb: }"] });
  assert(broken.startsWith("--config: PATH is not YAML"), broken);
  assertEquals(broken.split("\n").length, 1);
  const list = refused({ file: ["node.yaml", "- node.id\n"] });
  assert(list.includes('PATH is not YAML: it must hold "key: value" lines'), list);
  const deep = refused({ file: ["node.yaml", "log.dirs: [[/a]]\n"] });
  assert(deep.includes("log.dirs: a list may only hold plain values"), deep);
});

Deno.test("config sources: a bad value is told with its place, and with what led to it", () => {
  const properties = (line: string) => refused({ file: ["a.properties", `node.id=1\n${line}\n`] });
  const wrong = "Invalid value";
  const cases: [message: string, begin: string, cause: string][] = [
    [properties("num.partitions=0"), `PATH:2: ${wrong} 0`, "Value must be at least 1"],
    [properties('num.partitions="3"'), `PATH:2: ${wrong} "3"`, "leave them out"],
    [properties("num.partitions=3 # three"), `PATH:2: ${wrong} 3 #`, "on a line of its own"],
    [properties('log.dirs="/data"'), "PATH:2: log.dirs: ", "leave them out"],
    [refused({ set: { "num.partitions": "x" } }), `--set: ${wrong} x`, "Not a number"],
    [
      refused({ environment: { TAKHIN_NUM_PARTITIONS: "'3'" } }),
      `TAKHIN_NUM_PARTITIONS: ${wrong} '3'`,
      "leave them out",
    ],
  ];
  for (const [message, begin, cause] of cases) {
    assert(message.startsWith(begin) && message.includes(cause), message);
  }
});

Deno.test("config sources: quotes and comments within a text are warned of", () => {
  const text = 'broker.rack="r1"\nmetadata.log.dir=/data # fast disk\n';
  const { values, warnings } = collect({ file: ["server.properties", text] });
  assertEquals(values["broker.rack"], '"r1"');
  assertEquals(warnings, [
    "PATH:1: broker.rack: the quotes are part of the value; leave them out",
    "PATH:2: metadata.log.dir: what follows # is part of the value; put the comment on a line of " +
    "its own",
  ]);
});

Deno.test("config sources: a value that --set replaces need not be a good one", () => {
  const file: [string, string] = ["node.yaml", "num.partitions: many\n"];
  assertEquals(collect({ file, set: { "num.partitions": "3" } }).values, { "num.partitions": "3" });
});

Deno.test("config sources: ~ is the home folder, wherever a path comes from", () => {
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

Deno.test("config sources: every key that names a file or folder knows the home folder", () => {
  const named = Object.entries(BROKER_CONFIGS)
    .filter(([name, { type }]) =>
      type !== "int" && /(\.dirs?|\.location|\.file|class\.path|kinit\.cmd)$/.test(name)
    )
    .map(([name]) => name);
  assertEquals(named.length, 14);
  const set = Object.fromEntries(named.map((name) => [name, "~/x"]));
  const { values } = collect({ environment: { HOME: "/home/ada" }, set });
  assertEquals([...new Set(Object.values(values))], ["/home/ada/x"]);
  const other = collect({ environment: { HOME: "/home/ada" }, set: { "broker.rack": "~/x" } });
  assertEquals(other.values, { "broker.rack": "~/x" });
});

Deno.test("config sources: without a home folder ~ is refused, and YAML's lone ~ is no value", () => {
  const message = refused({ set: { "log.dirs": "~/data" } });
  assertEquals(
    message,
    "--set: log.dirs: ~ is the home folder, but HOME is not set; write the whole path",
  );
  const file: [string, string] = ["node.yaml", "log.dirs: ~\n"];
  const empty = refused({ file, environment: { HOME: "/home/ada" } });
  assert(empty.startsWith("PATH:1: ") && empty.includes("must not be empty"), empty);
});

Deno.test("config sources: values may be kept elsewhere: in files, folders and variables", () => {
  const folder = Deno.makeTempDirSync({ prefix: "takhin_" });
  Deno.writeTextFileSync(`${folder}/secrets.properties`, "password=a:b\n");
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
  assertEquals(password(`<\${file:${folder}/secrets.properties:password}\${env:WORD}>`), "<a:bw>");
  assertEquals(password(`\${dir:${folder}:secrets.properties}`), "password=a:b\n");
  assertEquals(password("${other:x}"), "${other:x}");
  assertEquals(
    refused({ file: ["a.properties", lines("${env:NONE}")], environment }),
    "PATH:5: ssl.key.password: cannot find ${env:NONE}: there is no such value",
  );
  assertEquals(
    refused({ set: { "config.providers": "a" } }),
    "config.providers.a.class must be one of FileConfigProvider, DirectoryConfigProvider, " +
      "EnvVarConfigProvider",
  );
  Deno.removeSync(folder, { recursive: true });
});
