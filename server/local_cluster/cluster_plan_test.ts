import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { ConfigError } from "../../config/parse.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { DirectoryUnusableError } from "../../storage/manager/log_directory.ts";
import { writeMetaProperties } from "../../storage/manager/meta_properties.ts";
import { writeConfigs } from "./cluster_directory.ts";
import { planCluster } from "./cluster_plan.ts";
import { type Configs, nodeDirectory, portOf } from "./node_configs.ts";

const CLUSTER = "AAAAAAAAAAAAAAAAAAAABg";

/** Creates a temporary data directory. */
function createDataDirectory() {
  const path = Deno.makeTempDirSync({ prefix: "takhin_" });
  const plan = (configs: Configs = {}, count = 3) =>
    planCluster({ "log.dirs": path, ...configs }, count, {
      files: systemFiles,
      random: new SeededRandom(1),
    });
  /** Formats a directory as a node does on its first start. */
  const format = (directory: string, nodeId: number) => {
    Deno.mkdirSync(directory, { recursive: true });
    const properties = { nodeId, clusterId: CLUSTER, directoryId: null };
    writeMetaProperties(systemFiles, directory, properties, 0);
  };
  return { path, plan, format, [Symbol.dispose]: () => Deno.removeSync(path, { recursive: true }) };
}

Deno.test("planCluster() reuses the ports and cluster ID of the previous start", () => {
  using directory = createDataDirectory();
  const first = directory.plan({ "listeners": "PLAINTEXT://127.0.0.1:21092" });
  assertEquals(first.bootstrapServers, "127.0.0.1:21092,127.0.0.1:21093,127.0.0.1:21094");
  for (const node of first.nodes) writeConfigs(directory.path, node);
  assertEquals(directory.plan().bootstrapServers, "127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094");
  directory.format(nodeDirectory(directory.path, 2), 2);
  const next = directory.plan();
  assertEquals(next.bootstrapServers, first.bootstrapServers);
  assertEquals(next.nodes.map(({ configs }) => configs["cluster.id"]), Array(3).fill(CLUSTER));
  const moved = directory.plan({ "listeners": "PLAINTEXT://127.0.0.1:22092" });
  assertEquals(moved.bootstrapServers, "127.0.0.1:22092,127.0.0.1:22093,127.0.0.1:22094");
});

Deno.test("planCluster() replaces port 0 with consecutive free ports", () => {
  using directory = createDataDirectory();
  const plan = directory.plan({ "listeners": "PLAINTEXT://127.0.0.1:0" });
  using _reserved = plan.reserved;
  const { bootstrapServers } = plan;
  const ports = bootstrapServers.split(",").map(portOf);
  assert(ports[0] > 0);
  assertEquals(ports, [ports[0], ports[0] + 1, ports[0] + 2]);
});

Deno.test("planCluster() keeps the voters when nodes are added", () => {
  using directory = createDataDirectory();
  for (const node of directory.plan().nodes) writeConfigs(directory.path, node);
  directory.format(nodeDirectory(directory.path, 1), 1);
  const roles = directory.plan({}, 5).nodes.map(({ configs }) => configs["process.roles"]);
  const both = "broker,controller";
  assertEquals(roles, [both, both, both, "broker", "broker"]);
});

Deno.test("planCluster() rejects the directory of a single node or of a larger cluster", () => {
  using directory = createDataDirectory();
  for (const node of directory.plan().nodes) writeConfigs(directory.path, node);
  directory.format(nodeDirectory(directory.path, 1), 1);
  const fewer = `${directory.path} belongs to a cluster of 3 nodes; start it with --nodes 3`;
  assertThrows(() => directory.plan({}, 2), ConfigError, fewer);
  directory.format(directory.path, 1);
  const single = `${directory.path} belongs to a single node; start it without --nodes`;
  assertThrows(() => directory.plan(), ConfigError, single);
});

Deno.test("writeConfigs() replaces its own file, but not a user's file with that name", () => {
  using directory = createDataDirectory();
  const [node] = directory.plan().nodes;
  writeConfigs(directory.path, node);
  const path = writeConfigs(directory.path, node);
  Deno.writeTextFileSync(path, "node.id=1\n");
  assertThrows(() => writeConfigs(directory.path, node), DirectoryUnusableError);
  assertEquals(Deno.readTextFileSync(path), "node.id=1\n");
});
