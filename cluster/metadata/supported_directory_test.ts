import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { encodeMetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { snapshotBytes, snapshotPath } from "../../raft/log/snapshot.ts";
import { startBroker } from "../../server/start_broker.ts";
import { DirectoryUnusableError } from "../../storage/manager/log_directory.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { readStoredImage } from "./stored_image.ts";

const LOG = "__cluster_metadata-0";
const SEGMENT = `${LOG}/00000000000000000000.log`;
const ZERO_SNAPSHOT = snapshotPath(LOG, { endOffset: 0, epoch: 0 });
const FILES = [
  SEGMENT,
  ZERO_SNAPSHOT,
  snapshotPath(LOG, { endOffset: 9, epoch: 1 }),
  "bootstrap.checkpoint",
];

const level = (name: string, featureLevel: number): Uint8Array =>
  encodeMetadataRecord(metadataRecord("FeatureLevelRecord", 0, { name, featureLevel }));

async function directoryWith(file: string, values: Uint8Array[]): Promise<TemporaryDirectory> {
  const directory = await TemporaryDirectory.create();
  Deno.mkdirSync(directory.join(LOG));
  const bytes = file === SEGMENT
    ? buildBatch(values.map((value) => ({ value, timestamp: 0 })), {
      baseOffset: 0,
      leaderEpoch: 0,
    })
    : snapshotBytes(values, 0);
  Deno.writeFileSync(directory.join(file), bytes);
  return directory;
}

function contents(path: string): unknown {
  if (Deno.statSync(path).isFile) return Deno.readFileSync(path);
  return new Map(
    Array.from(Deno.readDirSync(path), ({ name }) => [name, contents(`${path}/${name}`)]),
  );
}

async function startAndStop({ path }: TemporaryDirectory): Promise<void> {
  const broker = await startBroker({
    config: { "log.dirs": path, listeners: "PLAINTEXT://127.0.0.1:0" },
  });
  await broker.close();
}

const storedLevel = (directory: TemporaryDirectory): number | undefined =>
  readStoredImage(systemFiles, directory.join(LOG)).features.get("metadata.version");

Deno.test("startup: a newer directory is rejected and left untouched", async () => {
  const cases: [Uint8Array[], string][] = [
    [[level("metadata.version", 34)], "level 34 of metadata.version (supported: 7 to 33)"],
    [[level("future.version", 1)], "level 1 of future.version"],
    [[Uint8Array.of(1, 99, 0, 0)], "record type 99"],
    [[Uint8Array.of(1, 2, 9, 0)], "TopicRecord version 9"],
    [[Uint8Array.of(1, 99, 0, 0), level("share.version", 3)], "level 3 of share.version"],
  ];
  for (const file of FILES) {
    for (const [values, message] of cases) {
      await using directory = await directoryWith(file, [level("metadata.version", 33), ...values]);
      const before = contents(directory.path);
      await assertRejects(() => startAndStop(directory), DirectoryUnusableError, message);
      assertEquals(contents(directory.path), before);
    }
  }
});

Deno.test("startup: a directory that was downgraded to supported levels opens", async () => {
  await using directory = await directoryWith(SEGMENT, [
    ...[34, 33].map((each) => level("metadata.version", each)),
    ...[1, 0].map((each) => level("future.version", each)),
  ]);
  await startAndStop(directory);
  assertEquals(storedLevel(directory), 33);
});

Deno.test("startup: the bootstrap records in the snapshot at offset 0 are written to the log", async () => {
  await using directory = await directoryWith(ZERO_SNAPSHOT, [level("metadata.version", 29)]);
  await startAndStop(directory);
  Deno.removeSync(directory.join(ZERO_SNAPSHOT));
  assertEquals(storedLevel(directory), 29);
});
