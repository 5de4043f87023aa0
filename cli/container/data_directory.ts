/** Chooses `log.dirs`, so that the data is stored in the volume that was mounted for it. */
import { accessSync, constants, existsSync } from "node:fs";
import { type Draft, reject } from "./draft.ts";
import { CONTAINER_VARIABLE } from "./image.ts";

const KEY = "log.dirs";
const METADATA_KEY = "metadata.log.dir";

/** The image declares a volume here, so it is always a mount point. */
const IMAGE_DATA_DIRECTORY = "/var/lib/takhin/data";

/** The data directories of Kafka's images, each with the parents at which files mount volumes. */
export const KAFKA_DATA_DIRECTORIES: Readonly<Record<string, readonly string[]>> = {
  "/var/lib/kafka/data": ["/var/lib/kafka"],
  "/bitnami/kafka/data": ["/bitnami/kafka", "/bitnami"],
  "/tmp/kraft-combined-logs": [],
  "/tmp/kafka-logs": [],
};

export function completeDataDirectory(draft: Draft): void {
  if (!draft.isOverridden(KEY)) chooseDirectory(draft);
  if (draft.isFromKafka(METADATA_KEY)) warnOutsideVolumes(draft, METADATA_KEY);
  for (const directory of draft.list(KEY)) {
    const owner = ownerIfDenied(directory);
    if (owner === null) continue;
    draft.warn(
      `${directory} is not writable by user ${Deno.uid()}; change its owner, or run the container ` +
        `as its owner with user: "${owner}"`,
    );
  }
}

/** Kafka's images run as other users, so their volumes are not writable by default. */
function ownerIfDenied(directory: string): number | null {
  try {
    accessSync(directory, constants.W_OK);
    return null;
  } catch (error) {
    // The node creates a missing directory, and reports any other failure.
    if ((error as { code?: string }).code !== "EACCES") return null;
    return existsSync(directory) ? Deno.statSync(directory).uid : null;
  }
}

function chooseDirectory(draft: Draft): void {
  const { files } = draft;
  const mounts = files.mountPoints();
  const mounted = Object.keys(KAFKA_DATA_DIRECTORIES).filter((directory) =>
    [directory, ...KAFKA_DATA_DIRECTORIES[directory]].some((path) => mounts.has(path))
  );
  const key = [KEY, "log.dir"].find((each) => draft.isFromKafka(each));
  // Confluent's and Bitnami's images always set log.dirs, which overrides log.dir.
  if (key === KEY || (key !== undefined && mounted.length === 0)) {
    return useConfigured(draft, key, mounted);
  }
  const used = [IMAGE_DATA_DIRECTORY, ...mounted].filter((path) => hasData(draft, path));
  if (used.length > 1) {
    reject(KEY, `${used.join(" and ")} both contain data; set TAKHIN_LOG_DIRS to one of them`);
  }
  const chosen = files.resolve(used[0] ?? mounted[0] ?? IMAGE_DATA_DIRECTORY);
  if (draft.entries.has(KEY) && draft.get(KEY) !== chosen) {
    draft.warn(
      `${draft.originOf(KEY)}: the container stores its data in ${chosen}; ` +
        "set TAKHIN_LOG_DIRS to use another directory",
    );
  }
  draft.set(KEY, chosen, CONTAINER_VARIABLE);
}

/** `start --nodes` creates a subdirectory for each node. */
function hasData({ files }: Draft, directory: string): boolean {
  return ["meta.properties", "node-1/meta.properties"]
    .some((file) => files.exists(`${directory}/${file}`));
}

function useConfigured(
  draft: Draft,
  key: string,
  mounted: readonly string[],
): void {
  const origin = draft.originOf(key);
  const directories = draft.list(key);
  const isNew = !directories.some((directory) => hasData(draft, directory));
  if (isNew && hasData(draft, IMAGE_DATA_DIRECTORY)) {
    reject(
      origin,
      `the node would start empty, although ${IMAGE_DATA_DIRECTORY} contains data; ` +
        "set TAKHIN_LOG_DIRS to the directory to use",
    );
  }
  warnOutsideVolumes(draft, key, mounted.length > 0 ? `set it to ${mounted[0]}` : undefined);
  if (key !== KEY) draft.set(KEY, draft.get(key), origin);
}

function warnOutsideVolumes(draft: Draft, key: string, fix = "mount a volume there"): void {
  const mounts = [...draft.files.mountPoints()].filter((path) => path !== "/");
  for (const directory of draft.list(key)) {
    if (mounts.some((mount) => `${directory}/`.startsWith(`${mount}/`))) continue;
    draft.warn(
      `${draft.originOf(key)}: ${directory} is not in a volume, so the data is lost if the ` +
        `container is removed; to keep it, ${fix}`,
    );
  }
}
