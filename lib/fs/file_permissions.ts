/** The modes of files that may hold records or secrets. Windows has no mode bits, and ignores them. */

export const PRIVATE_FILE_MODE = 0o600;
export const PRIVATE_DIRECTORY_MODE = 0o700;

/** `S_IROTH` */
const READABLE_BY_OTHERS = 0o4;

/**
 * Whether a file is world-readable. Returns false if it does not exist or the OS is Windows, which
 * has no mode bits. There, the runtime reports 0666 or 0444 for every file.
 */
export function isWorldReadable(path: string, os: string = Deno.build.os): boolean {
  if (os === "windows") return false;
  try {
    return ((Deno.statSync(path).mode ?? 0) & READABLE_BY_OTHERS) !== 0;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}
