/** Who may do what with a file. */

/** `S_IROTH` */
const READABLE_BY_OTHERS = 0o4;

/**
 * Whether everybody on the machine may read a file; false where there is none, or the system does not tell
 * (Windows).
 */
export function isPublic(path: string): boolean {
  try {
    return ((Deno.statSync(path).mode ?? 0) & READABLE_BY_OTHERS) !== 0;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}
