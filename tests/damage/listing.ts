/**
 * Classifies the files of a data directory by the shape of their names. It has no list of known
 * files, so a new kind of file joins the matrix as soon as the workload makes a node write one.
 */
import type { FileSystem } from "../../lib/fs/files.ts";

/** The scope of the files at the top of the data directory. */
const NODE_SCOPE = "node";

/** A file, or a set of files that can be lost together. */
export interface Target {
  /** A topic, the name of another directory, or `NODE_SCOPE`. */
  readonly scope: string;
  /** Such as `partition.metadata`, `closed.index`, `first.*` (a whole segment) or `directory`. */
  readonly kind: string;
  /** The file's path, or the prefix that the paths of a set share. */
  readonly path: string;
  readonly isSet: boolean;
}

/** Replaces the offsets, epochs, checksums and random IDs in a file name. */
export function patternOf(name: string): string {
  return name.replace(/\d{20}(-\d{10})?/, "#").replace(/\b[0-9a-f]{8,}\b/, "ID");
}

/** `seed` selects the middle segment, and the closed file of any other series. */
export function listTargets(files: FileSystem, root: string, seed: number): Target[] {
  const list = (directory: string, scope: string): Target[] => {
    const entries = files.list(directory);
    const names = entries.filter(({ isDirectory }) => !isDirectory).map(({ name }) => name).sort();
    const own = [...Map.groupBy(names, patternOf)].flatMap(([pattern, series]) =>
      positionsIn(series, seed).flatMap(([position, name]): Target[] => {
        const [kind, path] = [pattern.replace("#", position), `${directory}/${name}`];
        const file = { scope, kind, path, isSet: false };
        if (pattern !== "#.log") return [file];
        return [file, {
          scope,
          kind: `${position}.*`,
          path: path.replace(/log$/, ""),
          isSet: true,
        }];
      })
    );
    const nested = entries.filter(({ isDirectory }) => isDirectory).flatMap(({ name }) => {
      const [path, scope] = [`${directory}/${name}`, name.replace(/-0$/, "")];
      return [{ scope, kind: "directory", path: `${path}/`, isSet: true }, ...list(path, scope)];
    });
    return [...own, ...nested];
  };
  return list(root, NODE_SCOPE);
}

/**
 * The first segment is special, because it determines the log start offset. The newest file of a
 * series is called active, even if it is a snapshot.
 */
function positionsIn(series: readonly string[], seed: number): [position: string, name: string][] {
  if (!series[0].endsWith(".log") && series.length > 1) {
    return [["active", series.at(-1)!], ["closed", series[seed % (series.length - 1)]]];
  }
  const inner = series.slice(1, -1);
  const positions: [string, string][] = [
    ["active", series.at(-1)!],
    ["first", series[0]],
    ["middle", inner[seed % inner.length]],
  ];
  return positions.slice(0, series.length);
}
