import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { diskWith, failing, segmentFile } from "../testing/test_disk.ts";
import { METADATA_DIRECTORY as DIRECTORY } from "../testing/test_voter.ts";
import {
  keptSegments,
  liveSegments,
  namesIn,
  pruneQuarantine,
  quarantine,
  quarantineSegments,
} from "./quarantine.ts";

Deno.test("quarantine: keeps the files of the last five repairs, and lists their segments latest first", async () => {
  const files = new MemoryFiles();
  files.putText("/log/other.log.kept", "");
  for (const name of ["a.log", "b.log", "c.log", "quorum-state", "c.log", "d.log"]) {
    files.putText(`/log/${name}`, "");
    quarantine(files, "/log", ["/log/missing", `/log/${name}`]);
  }
  await pruneQuarantine(files, "/log");
  const kept = ["6-d", "5-c", "3-c", "2-b"].map((name) => `/log/damaged-${name}.log.kept`);
  assertEquals(keptSegments(files, "/log"), kept);
  assertEquals(
    files.paths,
    [...kept, "/log/damaged-4-quorum-state.kept", "/log/other.log.kept"].sort(),
  );
});

Deno.test("quarantine: emptying the log leaves a prefix if interrupted, and deletes only derived files", () => {
  const files = diskWith({ 0: "0@1", 1: "1@1", snapshots: ["1@1"] });
  for (const name of ["leader-epoch-checkpoint", "quorum-state"]) {
    files.putText(`${DIRECTORY}/${name}`, "");
  }
  files.failure = failing("rename", "EIO", segmentFile(0));
  assertThrows(() => quarantineSegments(files, DIRECTORY));
  assertEquals(liveSegments(files, DIRECTORY), [segmentFile(0)]);
  files.failure = () => null;
  quarantineSegments(files, DIRECTORY);
  assertEquals(namesIn(files, DIRECTORY), [
    "00000000000000000001-0000000001.checkpoint",
    "damaged-1-00000000000000000001.log.kept",
    "damaged-2-00000000000000000000.log.kept",
    "quorum-state",
  ]);
});
