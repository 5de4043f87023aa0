/** Decides which local files a connector config may name. */
import { basename, dirname, join, resolve, sep } from "node:path";

export interface FileAccess {
  /** No config key may open a file elsewhere, even through a link. */
  readonly fileDirectories: readonly string[];
  /** The node's own files and directories. They stay inaccessible inside `fileDirectories`. */
  readonly protectedPaths: readonly string[];
}

/** Resolves the links in the longest prefix of a path that can be resolved. */
export async function resolveLinks(path: string): Promise<string> {
  const absolute = resolve(path);
  try {
    return await Deno.realPath(absolute);
  } catch (error) {
    // The reason is not reported, because it would reveal what exists outside the directories.
    if (dirname(absolute) === absolute) throw error;
    return join(await resolveLinks(dirname(absolute)), basename(absolute));
  }
}

const isWithin = (directory: string, path: string) =>
  path === directory || path.startsWith(join(directory, sep));

/** A rotated log file has the name of the current one and a number. */
const ROTATION_SUFFIX = /\.\d+$/;

/** `path` must have no links. The operator may list a subdirectory of a protected directory. */
export async function accessTo(
  path: string,
  { fileDirectories, protectedPaths }: FileAccess,
): Promise<"allowed" | "outside" | "protected"> {
  const containing = async (paths: readonly string[], ...files: string[]) =>
    (await Promise.all(paths.map(resolveLinks))).filter((each) =>
      files.some((file) => isWithin(each, file))
    );
  const granted = await containing(fileDirectories, path);
  if (granted.length === 0) return "outside";
  const denied = await containing(protectedPaths, path, path.replace(ROTATION_SUFFIX, ""));
  const isAllowed = granted.some((root) => !denied.some((each) => isWithin(root, each)));
  return isAllowed ? "allowed" : "protected";
}
