/**
 * Expands `~` in paths that no shell has expanded: in files, in environment variables, or after an
 * equals sign.
 */

/**
 * Matches `~` and `~/...`, including in comma-separated lists. `./~` and `~name` are ordinary
 * directory names.
 */
const HOME = /((?:^|,)\s*)~(?=\/|\s*(?:,|$))/g;

/** A path starts with `~`, but the home directory is unknown. */
export class NoHomeDirectoryError extends Error {
  override name = "NoHomeDirectoryError";
  constructor() {
    super("cannot expand ~ because HOME is not set; use the full path");
  }
}

/**
 * Replaces `~` with the home directory. Throws `NoHomeDirectoryError` if it is needed but unknown.
 */
export function expandHome(paths: string, home: string | undefined): string {
  return paths.replace(HOME, (_, before: string) => {
    if (!home) throw new NoHomeDirectoryError();
    return before + home;
  });
}
