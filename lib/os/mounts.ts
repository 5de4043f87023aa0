/** The mount points of this process, on Linux. */
import { READ_BYTES_MAX, type ReadFile } from "./proc_file.ts";

/** The index of the mount point in a line of `/proc/self/mountinfo`; see proc(5). */
const MOUNT_POINT_FIELD = 4;

/** The kernel writes a space, tab, newline or backslash in a path as an octal escape. */
function decodePath(path: string): string {
  return path.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(parseInt(code, 8)));
}

/** Returns null if they are unknown. */
export function readMountPoints(read: ReadFile): string[] | null {
  const text = read("/proc/self/mountinfo");
  // A table that was cut off at the limit may lack any mount.
  if (text === null || text.length >= READ_BYTES_MAX) return null;
  return text.split("\n").flatMap((line) => line.split(" ")[MOUNT_POINT_FIELD] ?? [])
    .map(decodePath);
}

/** Returns the mount point of the file system that has `path`, which must have no symbolic link. */
export function mountPointOf(path: string, mountPoints: readonly string[]): string {
  return mountPoints.filter((each) => `${path}/`.startsWith(`${each}/`))
    .reduce((longest, each) => each.length > longest.length ? each : longest, "/");
}
