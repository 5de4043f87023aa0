/** Generates the table of files in `docs/reference/data-directory.md`. */
import { FILE_KINDS, type FileLocation, globPattern } from "../../storage/file_kinds.ts";
import { REMOTE_INDEX_CACHE } from "../../storage/manager/log_directory.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { code, table } from "./markdown.ts";

const PREFIXES: Record<FileLocation, string> = {
  data: "",
  metadata: `${CLUSTER_METADATA_TOPIC}-0/`,
  partition: "TOPIC-N/",
  cache: `${REMOTE_INDEX_CACHE}/`,
};

/** Omits the globs that another one includes, such as `*.log.swap` next to `*.swap`. */
function widest(globs: readonly string[]): string[] {
  return globs.filter((glob) =>
    !globs.some((other) => other !== glob && globPattern([other]).test(glob))
  );
}

/** Kinds that differ only in how the node treats them share a row. */
export function fileKindsTable(): string {
  const groups = Map.groupBy(
    Object.values(FILE_KINDS),
    ({ location, description, origin, isDeletable }) =>
      [location, description, origin, isDeletable].join(),
  );
  const rows = Array.from(groups.values(), (kinds) => {
    const [{ location, description, origin, isDeletable }] = kinds;
    const globs = widest(kinds.flatMap(({ names }) => Object.keys(names)));
    const paths = globs.map((glob) => code(PREFIXES[location] + glob)).join(", ");
    return [paths, description, origin, isDeletable ? "**Yes**" : "No"];
  });
  return table(["File", "Contents", "Origin", "Deletable"], rows);
}
