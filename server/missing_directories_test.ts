import { assertThrows } from "../lib/testing/assert.ts";
import type { MetadataImage } from "../cluster/image/metadata_image.ts";
import { DirectoryUnusableError, type LogDirectory } from "../storage/manager/log_directory.ts";
import { requireNoneReplaced } from "./missing_directories.ts";

const [OLD, NEW] = ["fteiNV7SSAedGiHU-jANvQ", "q1Sh-9_ISia_zwGINzRvyQ"];

/** Node 1 as it was: with a replica in the directory `OLD`, and these in sync. */
function imageWith(isr: number[], elr: number[] = [], lastKnownElr: number[] = []): MetadataImage {
  const partition = { replicas: [1, 2], directories: [OLD, OLD], isr, elr, lastKnownElr };
  return {
    brokers: new Map([[1, { directories: [OLD] }]]),
    topicsById: new Map([["t", { partitions: [partition] }]]),
  } as unknown as MetadataImage;
}

const fresh = [{ id: NEW, path: "/data", isOffline: false }] as unknown as LogDirectory[];

Deno.test("an empty folder in the stead of one with the only copy of something is refused", () => {
  const message = "1 of whose partitions nobody else has";
  for (const isr of [[1], []]) {
    assertThrows(
      () => requireNoneReplaced(imageWith(isr), 1, fresh),
      DirectoryUnusableError,
      message,
    );
  }
});

Deno.test("an empty folder is taken where other nodes have what was there", () => {
  requireNoneReplaced(imageWith([2]), 1, fresh);
  requireNoneReplaced(imageWith([1, 2]), 1, fresh);
  requireNoneReplaced(imageWith([], [2]), 1, fresh);
  requireNoneReplaced(imageWith([1], [], [2]), 1, fresh);
});
