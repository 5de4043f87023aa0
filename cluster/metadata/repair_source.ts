/** Gives the metadata scrubber the image to repair the log from, and the node's other metadata files. */
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { encodeMetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { BOOTSTRAP_SNAPSHOT } from "../../raft/log/snapshot.ts";
import type { RepairSource } from "../../raft/repair/scrubber.ts";
import { type BackedUpFile, restoreOrBackUp } from "../../storage/backed_up_file.ts";
import type { LogDirectory } from "../../storage/manager/log_directory.ts";
import { META_PROPERTIES } from "../../storage/manager/meta_properties.ts";
import { imageRecords } from "../image/image_records.ts";
import type { MetadataLoader } from "./metadata_loader.ts";

interface NodeDirectories {
  readonly metadataDirectory: string;
  readonly logDirectories: readonly LogDirectory[];
}

export function metadataRepairSource(
  loader: MetadataLoader,
  { metadataDirectory, logDirectories }: NodeDirectories,
  files: FileSystem,
  scheduler: Scheduler,
): RepairSource {
  return {
    scheduler,
    snapshotValues: () =>
      loader.isInTransaction ? null : imageRecords(loader.image).map(encodeMetadataRecord),
    async repairOtherFiles(signal) {
      const restored: string[] = [];
      const repair = async (directory: string, file: BackedUpFile<unknown>): Promise<void> => {
        const path = joinPath(directory, file.name);
        if (await restoreOrBackUp(files, path, file, signal)) restored.push(path);
      };
      await Promise.all(
        [META_PROPERTIES, BOOTSTRAP_SNAPSHOT].map((file) => repair(metadataDirectory, file)),
      );
      for (const { path, isOffline } of logDirectories) {
        if (!isOffline && path !== metadataDirectory) await repair(path, META_PROPERTIES);
      }
      return restored;
    },
  };
}
