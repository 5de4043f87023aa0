import {
  assert,
  assertEquals,
  assertMatch,
  assertNotEquals,
  assertThrows,
} from "../lib/testing/assert.ts";
import { BrokerConfig, checkBrokerConfigs } from "../config/broker_config.ts";
import { nodeSettings } from "../config/node_settings.ts";
import type { FileLock } from "../lib/fs/file_lock.ts";
import { type DiskOperation, FileSystemError, MemoryFiles } from "../lib/testing/memory_files.ts";
import { SeededRandom } from "../lib/testing/seeded_random.ts";
import { DirectoryUnusableError } from "../storage/manager/log_directory.ts";
import { readMetaProperties } from "../storage/manager/meta_properties.ts";
import { type OpenDirectories, openDirectories } from "./open_directories.ts";

const CLUSTER = "4L6g3nShT-eMCtK--X86sw";
const OTHER_CLUSTER = "5L6g3nShT-eMCtK--X86sw";
const DIRECTORY = "VvMHkvqLTw2Bn3EbP1zXaQ";

/** A fake disk and its file locks. */
class Machine {
  readonly files = new MemoryFiles();
  readonly locked = new Set<string>();
  /** Paths for which locking throws. */
  readonly unlockable = new Set<string>();
  private seed = 1;

  open(configs: Record<string, string>): OpenDirectories {
    const config = new BrokerConfig(checkBrokerConfigs(Object.entries(configs)));
    return openDirectories(nodeSettings(config), {
      files: this.files,
      lock: (path) => this.lock(path),
      random: new SeededRandom(this.seed++),
      nowMs: 1_700_000_000_000,
      identityFile: config.string("takhin.identity.file"),
    });
  }

  private lock(path: string): FileLock | null {
    if (this.unlockable.has(path)) throw new Error(`no lock at ${path}`);
    if (this.locked.has(path)) return null;
    this.locked.add(path);
    return { release: () => void this.locked.delete(path) };
  }

  /** Asserts that opening fails and leaves nothing locked. Returns the error message. */
  openError(configs: Record<string, string>): string {
    const { message } = assertThrows(() => this.open(configs), DirectoryUnusableError);
    assertEquals([...this.locked], []);
    return message;
  }

  /** Formats a directory like `kafka-storage format`. */
  format(directory: string, properties: Record<string, string> = {}): void {
    const all = { "version": "1", "cluster.id": CLUSTER, "node.id": "7", ...properties };
    const lines = Object.entries(all).map(([key, value]) => `${key}=${value}\n`);
    this.files.putText(`${directory}/meta.properties`, `#\n${lines.join("")}`);
  }
}

Deno.test("openDirectories() formats empty directories, each with a distinct ID", () => {
  const machine = new Machine();
  const opened = machine.open({ "log.dirs": "/a,/b" });
  assertEquals(opened.nodeId, 1);
  assertMatch(opened.clusterId, /^[\w-]{22}$/);
  const [a, b] = ["/a", "/b"].map((directory) => readMetaProperties(machine.files, directory)!);
  assertEquals([a.clusterId, b.clusterId], [opened.clusterId, opened.clusterId]);
  assertEquals([a.nodeId, b.nodeId], [1, 1]);
  assertNotEquals(a.directoryId, b.directoryId);
  assertEquals(opened.logDirectories.map(({ path, id }) => [path, id]), [
    ["/a", a.directoryId],
    ["/b", b.directoryId],
  ]);
  assertEquals(opened.metadataLog, "/a/__cluster_metadata-0");
  assertEquals(opened.metadataDirectoryId, a.directoryId);
  assert(machine.files.exists("/a/bootstrap.checkpoint"));
  assert(!machine.files.exists("/b/bootstrap.checkpoint"));
});

Deno.test("openDirectories() formats new directories with the configured node and cluster IDs", () => {
  const machine = new Machine();
  const opened = machine.open({ "log.dirs": "/a", "node.id": "12", "cluster.id": CLUSTER });
  assertEquals([opened.nodeId, opened.clusterId], [12, CLUSTER]);
  assertEquals(readMetaProperties(machine.files, "/a")!.nodeId, 12);
});

Deno.test("openDirectories() uses and preserves the IDs in meta.properties", () => {
  const machine = new Machine();
  machine.format("/a", { "directory.id": DIRECTORY });
  const before = machine.files.readText("/a/meta.properties");
  const opened = machine.open({ "log.dirs": "/a" });
  assertEquals([opened.nodeId, opened.clusterId], [7, CLUSTER]);
  assertEquals(opened.metadataDirectoryId, DIRECTORY);
  assertEquals(machine.files.readText("/a/meta.properties"), before);
});

Deno.test("openDirectories() adds a directory ID to a directory from before Kafka 3.7", () => {
  const machine = new Machine();
  machine.format("/a");
  machine.files.createDirectory("/a/orders-0");
  const opened = machine.open({ "log.dirs": "/a" });
  const properties = readMetaProperties(machine.files, "/a")!;
  assertEquals(properties, {
    nodeId: 7,
    clusterId: CLUSTER,
    directoryId: opened.metadataDirectoryId,
  });
  opened.release();
  assertEquals(machine.open({ "log.dirs": "/a" }).metadataDirectoryId, properties.directoryId);
});

Deno.test("openDirectories() formats an added directory with the IDs of the existing ones", () => {
  const machine = new Machine();
  machine.format("/a", { "directory.id": DIRECTORY });
  const opened = machine.open({ "log.dirs": "/a,/new" });
  const { nodeId, clusterId, directoryId } = readMetaProperties(machine.files, "/new")!;
  assertEquals([nodeId, clusterId], [7, CLUSTER]);
  assertNotEquals(directoryId, DIRECTORY);
  assertEquals(opened.logDirectories.length, 2);
});

Deno.test("openDirectories() supports a dedicated metadata log directory", () => {
  const machine = new Machine();
  const opened = machine.open({ "log.dirs": "/a", "metadata.log.dir": "/metadata" });
  assertEquals(opened.metadataLog, "/metadata/__cluster_metadata-0");
  assertEquals(opened.logDirectories.map(({ path }) => path), ["/a"]);
  assertEquals(
    opened.metadataDirectoryId,
    readMetaProperties(machine.files, "/metadata")!.directoryId,
  );
  assert(machine.files.exists("/metadata/bootstrap.checkpoint"));
});

Deno.test("openDirectories() rejects a directory of another node or cluster, and names the key", () => {
  const machine = new Machine();
  machine.format("/a", { "directory.id": DIRECTORY });
  const node = machine.openError({ "log.dirs": "/a", "node.id": "8" });
  assert(node.startsWith("node.id: /a belongs to node 7"), node);
  const cluster = machine.openError({ "log.dirs": "/a", "cluster.id": OTHER_CLUSTER });
  assert(cluster.startsWith(`cluster.id: /a belongs to cluster ${CLUSTER}`), cluster);
});

Deno.test("openDirectories() rejects a mix of directories from different nodes or clusters", () => {
  const machine = new Machine();
  machine.format("/a", { "directory.id": DIRECTORY });
  machine.format("/b", { "node.id": "8" });
  machine.format("/c", { "cluster.id": OTHER_CLUSTER });
  for (const other of ["/b", "/c"]) {
    const message = machine.openError({ "log.dirs": `/a,${other}` });
    assert(message.startsWith(`log.dirs: ${other} belongs to`), message);
  }
});

Deno.test("openDirectories() rejects duplicate directory IDs", () => {
  const machine = new Machine();
  machine.format("/a", { "directory.id": DIRECTORY });
  machine.format("/copy", { "directory.id": DIRECTORY });
  const message = machine.openError({ "log.dirs": "/a,/copy" });
  assert(message.includes("/a") && message.includes("/copy"), message);
  assert(message.includes(DIRECTORY), message);
});

Deno.test("openDirectories() rejects a directory with partitions but no meta.properties", () => {
  const machine = new Machine();
  machine.files.createDirectory("/a/orders-0");
  const message = machine.openError({ "log.dirs": "/a" });
  assert(message.includes("/a") && message.includes("orders-0"), message);
  assert(message.includes("meta.properties"), message);
  assert(!machine.files.exists("/a/meta.properties"));
});

Deno.test("openDirectories() rejects a metadata log outside the configured directory", () => {
  const machine = new Machine();
  machine.open({ "log.dirs": "/a,/b" }).release();
  machine.files.createDirectory("/a/__cluster_metadata-0");
  const elsewhere: Record<string, string>[] = [
    { "log.dirs": "/b,/a" },
    { "log.dirs": "/new,/a" },
    { "log.dirs": "/a", "metadata.log.dir": "/b" },
  ];
  for (const configs of elsewhere) {
    const message = machine.openError(configs);
    assert(message.startsWith("metadata.log.dir: "), message);
    assert(message.includes("/a/__cluster_metadata-0"), message);
  }
});

Deno.test("openDirectories() rejects an empty metadata directory if the node has data", () => {
  const machine = new Machine();
  machine.open({ "log.dirs": "/a", "metadata.log.dir": "/metadata" }).release();
  machine.files.remove("/metadata");
  const message = machine.openError({ "log.dirs": "/a", "metadata.log.dir": "/metadata" });
  assert(message.startsWith("metadata.log.dir: /metadata"), message);
  assert(!machine.files.exists("/metadata/meta.properties"));
});

Deno.test("openDirectories() rejects a directory that another process has locked, and unlocks the others", () => {
  const machine = new Machine();
  machine.locked.add("/b/.lock");
  const error = assertThrows(() => machine.open({ "log.dirs": "/a,/b" }), DirectoryUnusableError);
  assert(error.message.includes("/b is in use by another process"), error.message);
  assertEquals([...machine.locked], ["/b/.lock"]);
});

Deno.test("openDirectories() holds the locks until release()", () => {
  const machine = new Machine();
  const opened = machine.open({ "log.dirs": "/a", "metadata.log.dir": "/m" });
  assertEquals([...machine.locked], ["/a/.lock", "/m/.lock"]);
  opened.release();
  assertEquals([...machine.locked], []);
});

Deno.test("openDirectories() reports a corrupt meta.properties with its path", () => {
  for (
    const [properties, problem] of [
      [{ version: "0" }, "version 0"],
      [{ "cluster.id": "" }, "cluster.id"],
      [{ "node.id": "x" }, "node.id"],
    ] as const
  ) {
    const machine = new Machine();
    machine.format("/a", properties);
    const message = machine.openError({ "log.dirs": "/a" });
    assert(message.includes("/a/meta.properties") && message.includes(problem), message);
  }
});

Deno.test("openDirectories() fails on a read error that is not a disk failure", () => {
  for (
    const cause of [
      new Error("unexpected error"),
      new FileSystemError("EMFILE", "/b/meta.properties"),
    ]
  ) {
    const machine = new Machine();
    machine.format("/b");
    machine.files.failure = (operation, path) =>
      operation === "read" && path.startsWith("/b/") ? cause : null;
    const message = machine.openError({ "log.dirs": "/a,/b" });
    assert(message.startsWith("log.dirs: /b cannot be used: ") && message.includes(cause.message));
  }
});

/** Each disk operation involved in opening a directory. */
const STEPS: [what: string, operation: DiskOperation, path: string][] = [
  ["creating it", "mkdir", "/b"],
  ["reading meta.properties", "read", "/b/meta.properties"],
  ["writing meta.properties", "write", "/b/meta.properties"],
  ["listing partitions", "read", "/b"],
];

for (const [step, operation, failing] of STEPS) {
  Deno.test(`openDirectories() marks a directory offline and opens the others if its disk fails while ${step}`, () => {
    const machine = new Machine();
    if (step === "reading meta.properties") machine.format("/b", { "node.id": "1" });
    if (step === "reading checkpoints") machine.files.putText(`${failing}`, "0\n0\n");
    machine.files.failure = (each, path) =>
      each === operation && path === failing ? new FileSystemError("EIO", path) : null;
    const opened = machine.open({ "log.dirs": "/a,/b,/c" });
    const states = opened.logDirectories.map(({ path, isOffline }) => [path, isOffline]);
    assertEquals(states, [["/a", false], ["/b", true], ["/c", false]]);
    const [, { id, failureCause, state }] = opened.logDirectories;
    assertEquals([id, failureCause?.message, state.clean], ["", `EIO: ${failing}`, false]);
    assertEquals([...machine.locked], ["/a/.lock", "/c/.lock"]);
    opened.release();
    machine.files.failure = () => null;
  });
}

Deno.test("openDirectories() marks a directory offline if locking fails with a disk error", () => {
  const machine = new Machine();
  machine.unlockable.add("/b/.lock");
  machine.files.failure = (operation, path) =>
    operation === "open" && path === "/b/.lock" ? new FileSystemError("EROFS", path) : null;
  const opened = machine.open({ "log.dirs": "/a,/b" });
  assertEquals(opened.logDirectories.map(({ isOffline }) => isOffline), [false, true]);
  opened.release();
  machine.files.failure = () => null;
  assert(machine.openError({ "log.dirs": "/a,/b" }).includes("/b cannot be used: no lock"));
});

Deno.test("openDirectories() fails if the metadata directory or all log directories have failed", () => {
  const machine = new Machine();
  const broken: string[] = [];
  machine.files.failure = (_, path) =>
    broken.some((directory) => path.startsWith(directory))
      ? new FileSystemError("EIO", path)
      : null;
  const configs = { "log.dirs": "/a,/b", "metadata.log.dir": "/m" };
  machine.open(configs).release();
  broken.push("/m");
  const metadata = machine.openError(configs);
  assert(metadata.startsWith("metadata.log.dir: the metadata log directory /m cannot"), metadata);
  assert(metadata.includes("EIO: /m"), metadata);
  broken[0] = "/a";
  machine.open(configs).release();
  assert(
    machine.openError({ "log.dirs": "/a,/b" }).startsWith(
      "metadata.log.dir: the metadata log directory /a",
    ),
  );
  broken.push("/b");
  const all = machine.openError(configs);
  assert(all.startsWith("log.dirs: no log directory can be used: /a (EIO: /a"), all);
  assert(all.includes("/b (EIO: /b"), all);
});

Deno.test("openDirectories() names the fix that matches the cause of a failure", () => {
  const remedies = { EACCES: /write permission/, EROFS: /read-write/, ENOSPC: /free up space/ };
  for (const [code, remedy] of Object.entries(remedies)) {
    const machine = new Machine();
    machine.files.failure = (_, path) =>
      path.startsWith("/a") ? new FileSystemError(code, path) : null;
    assertMatch(machine.openError({ "log.dirs": "/a" }), remedy);
    assertMatch(machine.openError({ "log.dirs": "/a", "metadata.log.dir": "/m" }), remedy);
  }
});

Deno.test("openDirectories() rejects one directory that is listed under two paths", () => {
  const machine = new Machine();
  const message = machine.openError({ "log.dirs": "/a,/b,/x/../a" });
  assert(message.startsWith("log.dirs: /a and /x/../a are the same directory"), message);
});

Deno.test("openDirectories() accepts only the directory in the identity file, until that is deleted", () => {
  const machine = new Machine();
  const withIdentity = (logDirs: string) => ({
    "log.dirs": logDirs,
    "takhin.identity.file": "/state/id",
  });
  const opensAsNew = (logDirs: string): boolean => {
    const directories = machine.open(withIdentity(logDirs));
    directories.release();
    return directories.isNew;
  };
  machine.format("/a");
  assertEquals([opensAsNew("/a"), opensAsNew("/a,/added")], [false, false]);
  assertMatch(machine.openError(withIdentity("/empty")), /\/empty is empty.*delete \/state\/id/);
  assertEquals(readMetaProperties(machine.files, "/empty"), null);
  machine.format("/other", { "directory.id": DIRECTORY });
  assertMatch(machine.openError(withIdentity("/other")), /\/other is not the directory/);
  // The metadata log moves to the added disk, and the first disk is removed.
  assertEquals([opensAsNew("/added,/a"), opensAsNew("/added")], [false, false]);
  machine.files.remove("/state/id");
  assertEquals([opensAsNew("/empty"), opensAsNew("/empty")], [true, false]);
  assertMatch(machine.openError(withIdentity("/added")), /\/added is not the directory/);
});
