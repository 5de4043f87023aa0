/** `~` in paths that no shell has seen: in files, in variables, behind an equals sign. */

/**
 * `~` and `~/...`, also as elements of a list with commas. `./~` and `~name` are folders of that
 * name.
 */
const HOME = /((?:^|,)\s*)~(?=\/|\s*(?:,|$))/g;

/** A path begins with the home folder, and nothing says where that is. */
export class NoHomeFolderError extends Error {
  override name = "NoHomeFolderError";
  constructor() {
    super("~ is the home folder, but HOME is not set; write the whole path");
  }
}

/** Writes the home folder out. Throws `NoHomeFolderError`. */
export function expandHome(paths: string, home: string | undefined): string {
  return paths.replace(HOME, (_, before: string) => {
    if (!home) throw new NoHomeFolderError();
    return before + home;
  });
}
