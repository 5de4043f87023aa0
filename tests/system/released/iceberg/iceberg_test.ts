/**
 * An Iceberg sink that a release left running resumes from its stored config and offsets, and completes its maintenance.
 * The tests share a file so that they run in turn, because their configs name the same environment variable.
 */
import { committedOffsets } from "../../../../client/admin/group_offsets.ts";
import type { ClusterClient } from "../../../../client/cluster.ts";
import { LIVE_ENTRIES, MANIFEST_LIST } from "../../../../connect/connectors/iceberg/manifests.ts";
import { inputPartition, tableKey } from "../../../../connect/connectors/iceberg/offsets.ts";
import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import { waitUntil } from "../../../../lib/testing/wait.ts";
import { POLL } from "../../../support/connect/connect_api.ts";
import type { MemoryLake } from "../../../support/connect/iceberg/memory_lake.ts";
import { TemporaryDirectory } from "../../../support/temporary_directory.ts";
import { unpackFiles } from "../recorded_files.ts";
import { LakeServer } from "./lake_server.ts";
import { MAINTAINED_ROWS } from "./maintenance_scenario.ts";
import {
  GROUP,
  idsBelow,
  produceRows,
  ROWS,
  startSinkNode,
  TABLE,
  waitForOffsets,
} from "./scenario.ts";

/** A sink that cannot read the notes of its offsets still resumes, but would overlook a table that has lost rows. */
async function assertNotesAreReadable(client: ClusterClient): Promise<void> {
  const ends = Array.from(
    (await committedOffsets(client, GROUP)).values(),
    (position) => inputPartition(position).tableEnds.get(tableKey(TABLE)),
  );
  assertEquals(ends, [ROWS.group / 2, ROWS.group / 2]);
}

for (const release of ["bfe3d68", "70da33e", "e2230da"]) {
  Deno.test(`release ${release}: its Iceberg sink resumes without a lost or duplicated row`, async () => {
    await using directory = await TemporaryDirectory.create();
    await unpackFiles(`${release}/iceberg.json.gz`, directory);
    await using server = new LakeServer();
    await server.load(directory.join("lake.json"));
    assertEquals(await server.lake.ids(TABLE), idsBelow(ROWS.table));
    // The sink must not replace the release's notes before they are checked.
    server.losesResponses = () => true;
    await using node = await startSinkNode(directory, server);
    using client = node.serviceHost.internalClient("test");
    await assertNotesAreReadable(client);
    server.losesResponses = () => false;
    const rows = ROWS.topic + 5;
    await produceRows(client, ROWS.topic, rows);
    await waitForOffsets(node, rows);
    assertEquals(await server.lake.ids(TABLE), idsBelow(rows));
  });
}

/** Returns the files that no snapshot of the table reaches. */
function unreachableFiles({ tables, files }: MemoryLake): string[] {
  const lists = tables.get(TABLE)!.snapshots.map((snapshot) => snapshot["manifest-list"]);
  const manifests = lists
    .flatMap((list) => MANIFEST_LIST.read(files.get(list)!))
    .map((manifest) => manifest.manifest_path);
  const dataFiles = manifests
    .flatMap((manifest) => LIVE_ENTRIES.read(files.get(manifest)!))
    .map((entry) => entry.data_file.file_path);
  const reachable = new Set([...lists, ...manifests, ...dataFiles]);
  return [...files.keys()].filter((location) => !reachable.has(location));
}

for (const release of ["70da33e", "e2230da"]) {
  Deno.test(`release ${release}: the files of its expired Iceberg snapshots are deleted, and no row is lost`, async () => {
    await using directory = await TemporaryDirectory.create();
    await unpackFiles(`${release}/iceberg_maintenance.json.gz`, directory);
    await using server = new LakeServer();
    const { lake } = server;
    await server.load(directory.join("lake.json"));
    const expired = unreachableFiles(lake);
    assert(expired.some((location) => location.endsWith(".parquet")), "no data file was merged");
    await using node = await startSinkNode(directory, server);
    using client = node.serviceHost.internalClient("test");
    const rows = MAINTAINED_ROWS + 2;
    await produceRows(client, MAINTAINED_ROWS, rows);
    await waitForOffsets(node, rows);
    const areDeleted = (): boolean => !expired.some((location) => lake.files.has(location));
    await waitUntil(areDeleted, "the deletion of the expired files", POLL);
    assertEquals(await lake.ids(TABLE), idsBelow(rows));
  });
}
