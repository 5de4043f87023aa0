/** `S_IROTH` */
const READABLE_BY_OTHERS = 0o4;

/**
 * Whether a file is world-readable. Returns false if it does not exist or the OS has no mode bits
 * (Windows).
 */
export function isWorldReadable(path: string): boolean {
  try {
    return ((Deno.statSync(path).mode ?? 0) & READABLE_BY_OTHERS) !== 0;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}
