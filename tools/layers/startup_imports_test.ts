/** Keeps commands quick to start, by limiting the modules that each one loads before it runs. */
import { basename } from "node:path";
import { COMMAND_TABLE } from "../../cli/command_table.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { CLIENT_LIBRARIES } from "../../npm/contents.js";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { stageProgram } from "../staging.ts";
import { loadedBy } from "./loaded_modules.ts";

const ROOT = new URL("../../", import.meta.url);

const NODE_CODE = /^(?:broker|server|cluster|coordinator|raft|storage)\//;

/** The commands that run a node, validate its configuration or read its files. */
const NODE_COMMANDS =
  /^(?:start|dump-log|log repair|cluster (?:recover|preflight)|debug bundle|(?:config|snapshot|remote) .*)$/;

const NATIVE_PACKAGE = /^(?:@node-rs\/|@mongodb-js\/|lz4-napi$|snappy$|lmdb$)/;

const COMPLETION = "cli/completion/respond.ts";

const MODULES_FOR_HELP_MAX = 25;

function moduleOf(name: string): string {
  const { load } = COMMAND_TABLE.find((entry) => entry.name === name)!;
  return `cli/${/import\("\.\/(.+?)"\)/.exec(String(load))![1]}`;
}

function matching(chains: ReadonlyMap<string, string>, pattern: RegExp): string[] {
  return [...chains].filter(([target]) => pattern.test(target)).map(([, chain]) => chain);
}

Deno.test("startup: client commands never import the node's code", () => {
  const names = COMMAND_TABLE.map(({ name }) => name).filter((name) => !NODE_COMMANDS.test(name));
  for (const path of new Set([...names.map(moduleOf), COMPLETION])) {
    assertEquals(matching(loadedBy(path, { followsDynamic: true }), NODE_CODE).slice(0, 1), []);
  }
});

Deno.test("startup: the client libraries never import the node's code", () => {
  for (const directory of Object.values(CLIENT_LIBRARIES)) {
    const loaded = loadedBy(`${directory}mod.ts`, { followsDynamic: true });
    assertEquals(matching(loaded, NODE_CODE).slice(0, 1), []);
  }
});

Deno.test("startup: importing takhin/streams loads no native library", () => {
  assertEquals(matching(loadedBy("sdk/streams/mod.ts"), NATIVE_PACKAGE), []);
});

Deno.test("startup: the help, `version` and completion load only a few modules", () => {
  for (const path of ["cli/program.ts", moduleOf("version"), moduleOf("completion"), COMPLETION]) {
    const modules = [...loadedBy(path).keys()].filter((target) => target.endsWith(".ts"));
    assert(modules.length <= MODULES_FOR_HELP_MAX, modules.join(", "));
  }
});

Deno.test("startup: connecting loads no native library, and TLS and SASL only if needed", () => {
  const connect = "cli/connection/connect.ts";
  assertEquals(matching(loadedBy(connect, { followsDynamic: true }), NATIVE_PACKAGE), []);
  assertEquals(matching(loadedBy(connect), /^(?:security|config\/broker)\//), []);
});

Deno.test("startup: `config check`, with which a new executable is verified, loads the native libraries", () => {
  assert(matching(loadedBy(moduleOf("config check")), NATIVE_PACKAGE).length >= 4);
});

Deno.test("startup: a node loads the mirror's code only on demand", () => {
  const mirror = /^(?:cluster|server|client)\/mirror\//;
  for (const path of [moduleOf("start"), "server/start_node.ts", "server/node_tiering.ts"]) {
    assertEquals(matching(loadedBy(path), mirror), []);
  }
  assert(matching(loadedBy("server/mirror_host.ts", { followsDynamic: true }), mirror).length > 0);
});

/** About 10% above the size when they were set. Prefer a `LazyModule` to raising these. */
const BUILT_FILES_MAX = 342;
const BUILT_BYTES_MAX = 2_310_000;

const DEFAULT_START = ["main.ts", "cli/program.ts", moduleOf("start"), "cli/node/run_node.ts"];

const BUILT_STATIC_IMPORT = /\b(?:from|import)\s*"\.\/([\w-]+\.js)"/g;

/** Returns the files in `dist` that a chain of dynamically imported modules loads. */
function builtFilesLoadedBy(chain: readonly string[], dist: string): string[] {
  const paths = Array.from(Deno.readDirSync(dist), ({ name }) => `${dist}/${name}`);
  const loaded = new Set<string>();
  let next = "";
  for (const entry of chain.toReversed()) {
    // A built file has its module's name and a hash, and several modules can have that name.
    const found = paths
      .filter((path) => basename(path).replace(/(-\w+)?\.js$/, ".ts") === basename(entry))
      .filter((path, _, all) => all.length === 1 || Deno.readTextFileSync(path).includes(next));
    assertEquals(found.length, 1, `expected one built file for ${entry}, but found [${found}]`);
    loaded.add(found[0]);
    next = basename(found[0]);
  }
  for (const path of loaded) {
    for (const [, name] of Deno.readTextFileSync(path).matchAll(BUILT_STATIC_IMPORT)) {
      loaded.add(`${dist}/${name}`);
    }
  }
  return [...loaded];
}

Deno.test("startup: a default start of the built package stays within its budget", async () => {
  await using directory = await TemporaryDirectory.create();
  await stageProgram(directory.join("build/"), directory.join("dist"));
  const files = builtFilesLoadedBy(DEFAULT_START, directory.join("dist"));
  const bytes = files.reduce((sum, path) => sum + Deno.statSync(path).size, 0);
  const size = `a default start loads ${files.length} files with ${bytes} bytes`;
  assert(files.length <= BUILT_FILES_MAX && bytes <= BUILT_BYTES_MAX, size);
  assert(bytes > BUILT_BYTES_MAX / 2, `${size}; lower the budget, unless imports were missed`);
});

Deno.test("startup: a default start loads no group protocol, TLS, ACL guard or metric family", () => {
  const optional =
    /^(?:coordinator\/group\/(?:classic|consumer|streams)|lib\/tls)\/|\/(?:guards|scrapes|share_leader)\.ts$/;
  for (const entry of DEFAULT_START) {
    assertEquals(matching(loadedBy(entry), optional).slice(0, 1), []);
  }
});

Deno.test("startup: a default start loads no authorizer, SASL client or admin client", () => {
  const optional = /^security\/(?:authorizer|sasl\/client_exchange)\.ts$|^client\/admin\//;
  for (const entry of DEFAULT_START) {
    assertEquals(matching(loadedBy(entry), optional).slice(0, 1), []);
  }
});

Deno.test("startup: a default start loads no YAML parser, RE2 or schema of a group API", () => {
  const optional = /^(?:@std\/yaml|re2js)$|^protocol\/messages\/.*(?:join_group|group_heartbeat)/;
  for (const entry of DEFAULT_START) {
    assertEquals(matching(loadedBy(entry), optional).slice(0, 1), []);
  }
});

Deno.test("startup: an embedded or simulated node has every LazyModule in advance", () => {
  const text = [...loadedBy("server/start_broker.ts").keys()].filter((path) => path.endsWith(".ts"))
    .map((path) => Deno.readTextFileSync(new URL(path, ROOT))).join("");
  const names = Array.from(
    text.matchAll(/const (\w+)(?:: \w+)? = new LazyModule/g),
    ([, name]) => name,
  );
  assert(names.length > 0);
  assertEquals(names.filter((name) => !text.includes(`\n${name}.provide(`)), []);
});
