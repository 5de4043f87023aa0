import { lockFile } from "../../lib/fs/file_lock.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { assertEquals, assertMatch, assertStringIncludes } from "../../lib/testing/assert.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { replaceInventory } from "../../storage/integrity/inventory.ts";
import { offsetFileName } from "../../storage/segment/file_names.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { lines, run } from "../testing/run.ts";

const SEGMENT = offsetFileName(0, ".log");
const SKIPPED = [
  "__cluster_metadata-0",
  ...["stray", "delete", "future"].map((suffix) => `a-0.${"1".repeat(32)}-${suffix}`),
];

function writeLog(root: TemporaryDirectory, name: string, isCorrupt: boolean): void {
  const batches = [0, 1, 2].map((baseOffset) =>
    buildBatch([{ timestamp: 1, key: null, value: Uint8Array.of(1) }], { baseOffset })
  );
  if (isCorrupt) batches[1][batches[1].length - 2] ^= 1;
  Deno.mkdirSync(root.join(name));
  Deno.writeFileSync(root.join(name, SEGMENT), new Uint8Array(batches.flatMap((b) => [...b])));
}

/** Has the corrupt partitions `a-0` and `z-0`, an intact one, and corrupt logs that must be skipped. */
async function dataDirectory(): Promise<TemporaryDirectory> {
  const root = await TemporaryDirectory.create();
  for (const name of ["meta.properties", ".lock"]) Deno.writeTextFileSync(root.join(name), "");
  for (const name of ["a-0", "z-0", ...SKIPPED]) writeLog(root, name, true);
  writeLog(root, "intact-0", false);
  return root;
}

const namesIn = (path: string): string[] => systemFiles.list(path).map(({ name }) => name);

Deno.test("log repair: a data directory lists only its corrupt partitions, and --apply repairs them", async () => {
  await using root = await dataDirectory();
  const found = await run("log", "repair", root.path);
  assertEquals([found.code, found.err], [1, ""]);
  const alone = async (name: string) =>
    lines((await run("log", "repair", root.join(name))).out).slice(0, -1);
  assertEquals(lines(found.out), [
    ...await alone("a-0"),
    ...await alone("z-0"),
    `${root.path}: 3 partitions, 2 corrupt, 0 failed.`,
    "Nothing was changed. Add --apply to remove the corrupt data.",
  ]);
  assertEquals(namesIn(root.join("a-0")), [SEGMENT]);

  const applied = await run("log", "repair", root.path, "--apply");
  assertEquals([applied.code, applied.err], [0, ""]);
  assertMatch(
    applied.out,
    /Saved corrupt data to .*z-0\/damaged-0.*\n.* 2 repaired, 0 failed\.\n$/,
  );
  for (const name of ["intact-0", ...SKIPPED]) assertEquals(namesIn(root.join(name)), [SEGMENT]);
  const { code, out } = await run("log", "repair", root.path);
  assertEquals([code, out], [0, `${root.path}: 3 partitions, 0 corrupt, 0 failed.\n`]);
});

Deno.test("log repair: a partition that fails or has no segments is reported, and the others are repaired", async () => {
  await using root = await dataDirectory();
  const failing = ["empty-0", "lost-0", "unreadable-0"].map((name) => root.join(name));
  const [, lost, unreadable] = failing;
  for (const path of [...failing, `${unreadable}/${SEGMENT}`]) Deno.mkdirSync(path);
  const inventory = replaceInventory(systemFiles, lost, {
    generation: 1,
    topicId: "A".repeat(22),
    fsyncedOffset: 3,
    contiguousFrom: 0,
    staleProducersFrom: null,
    epochs: [],
    segments: [{ baseOffset: 0, size: 200 }],
  });
  const { code, out, err } = await run("log", "repair", root.path, "--apply", "--json");
  const result: {
    partitions: number;
    corrupt: { directory: string; repaired: boolean }[];
    failed: { directory: string }[];
  } = JSON.parse(out);
  assertEquals([code, result.partitions], [1, 6]);
  assertEquals(
    result.corrupt.filter(({ repaired }) => repaired).map(({ directory }) => directory),
    [root.join("a-0"), root.join("z-0")],
  );
  assertEquals(result.failed.map(({ directory }) => directory), failing);
  assertStringIncludes(err, `${lost}: it has no segments`);
  assertEquals(namesIn(lost), [inventory!]);
});

Deno.test("log repair: a data directory that is in use stays unchanged", async () => {
  await using root = await dataDirectory();
  const lock = lockFile(root.join(".lock"))!;
  const { code, out, err } = await run("log", "repair", root.path, "--apply");
  lock.release();
  assertEquals([code, out, namesIn(root.join("a-0"))], [1, "", [SEGMENT]]);
  assertStringIncludes(err, `${root.path} is in use by a running node`);
});
