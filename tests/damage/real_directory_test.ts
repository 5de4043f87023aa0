/** The matrix runs on simulated disks, so it is complete only if real disks have no other files. */
import { pathToFileURL } from "node:url";
import { systemFiles } from "../../lib/fs/files.ts";
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { FILE_KINDS } from "../../storage/file_kinds.ts";
import { untilPasses } from "../support/damage/until_passes.ts";
import { NodeProcess } from "../support/processes/node_process.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";
import { declaredKind, listTargets, NOT_IN_MATRIX, type Target } from "./listing.ts";
import { Matrix } from "./matrix.ts";
import { probesOf } from "./probes.ts";
import { BROKER_CONFIG, createTopics, ROUNDS, writeRound } from "./workload.ts";

/** The simulator has no file locks. This file is empty, and each start creates it. */
const LOCK = "node/.lock";

/**
 * A shutdown can interrupt compaction, a deletion or an atomic write. Their files are covered by the
 * crash tests of the storage model.
 */
const IN_PROGRESS = /(?<!\.takhin)\.(cleaned|swap|deleted|part|tmp)$/;

/** A cached copy of a remote segment can be evicted at any time. */
const CACHE = "remote-log-index-cache/";

const isStable = (kind: string): boolean => !IN_PROGRESS.test(kind) && !kind.startsWith(CACHE);

function assertSameKinds(real: readonly string[], simulated: readonly string[]): void {
  assertEquals({
    onlyReal: real.filter((kind) => !simulated.includes(kind)),
    onlySimulated: simulated.filter((kind) => !real.includes(kind)),
  }, { onlyReal: [], onlySimulated: [] });
}

/** Timing decides how many files a series has, so the position is omitted. */
function kindsOf(targets: readonly Target[]): string[] {
  const kinds = targets.map(({ scope, kind }) =>
    `${scope}/${kind.replace(/first|middle|closed|active/, "#")}`
  );
  return [...new Set(kinds)].filter((kind) => kind !== LOCK).sort();
}

/** Returns the names of the declared kinds that none of the targets has. */
function kindsWithout(targets: readonly Target[]): string[] {
  const present = new Set(targets.filter(({ isSet }) => !isSet).map(declaredKind));
  return Object.entries(FILE_KINDS).filter(([, kind]) => !present.has(kind)).map(([name]) => name);
}

function assertReasons(running: readonly Target[], stopped: readonly Target[]): void {
  const absent = kindsWithout(running);
  assertEquals({
    needsReason: kindsWithout([...running, ...stopped]).filter((name) => !(name in NOT_IN_MATRIX)),
    hasStaleReason: Object.keys(NOT_IN_MATRIX).filter((name) => !absent.includes(name)),
  }, { needsReason: [], hasStaleReason: [] });
}

Deno.test("damage matrix: a file that is not declared fails the listing", () => {
  const files = new MemoryFiles();
  files.putText("/data/t-0/quorum-state", "");
  assertThrows(() => listTargets(files, "/data", 1), Error, "t-0/quorum-state, which is not");
});

Deno.test("damage matrix: it has the declared kinds of file, and those that a real process writes", async () => {
  const matrix = new Matrix(1);
  const simulated = async (state: "running" | "stopped") =>
    (await matrix.listCells({ role: "single", state })).map(({ target }) => target);
  const targets = [await simulated("running"), await simulated("stopped")];
  assertReasons(targets[0], targets[1]);
  const [running, stopped] = targets.map(kindsOf);
  await using directory = await TemporaryDirectory.create();
  const dataDirectory = directory.join("data");
  const settings = {
    ...BROKER_CONFIG,
    "takhin.remote.url": pathToFileURL(directory.join("store")).href,
  };
  await using node = await NodeProcess.start({ dataDirectory, settings });
  using client = node.client();
  const written = await createTopics(client, [1]);
  while (written.rounds < ROUNDS) await writeRound(client, written);
  const real = () => kindsOf(listTargets(systemFiles, dataDirectory, 1));
  await untilPasses("the same kinds of file", async () => {
    await probesOf(client, written, "tiered")[0]();
    assertSameKinds(real(), running);
  });
  assertEquals(await node.stop(), 0);
  assertSameKinds(real().filter(isStable), stopped.filter(isStable));
});
