/**
 * Where profiles are stored: one client properties file each in `profiles/`, and the name of the
 * current one in `current-profile`. Each change replaces one file, so no lock is needed.
 */
import { dirname, isAbsolute, join } from "node:path";
import { ArgumentError } from "../../lib/text/args.ts";
import { closestMatch } from "../../lib/text/spelling.ts";
import { InputError } from "../command.ts";
import { variable } from "../connection/variables.ts";
import { decodeTextLeniently } from "../../lib/text/text_encoding.ts";

const NAME_LENGTH_MAX = 64;
const NAME = new RegExp(`^[A-Za-z0-9][\\w.-]{0,${NAME_LENGTH_MAX - 1}}$`);
const EXTENSION = ".properties";
const CURRENT_FILE = "current-profile";

/** Returns null if the user has no home directory, as in some containers. */
export function configDirectory(os: string = Deno.build.os): string | null {
  const xdg = variable("XDG_CONFIG_HOME");
  // The XDG Base Directory Specification declares a relative path invalid.
  if (xdg !== undefined && isAbsolute(xdg)) return join(xdg, "takhin");
  const base = variable(os === "windows" ? "APPDATA" : "HOME");
  if (base === undefined) return null;
  return os === "windows" ? join(base, "takhin") : join(base, ".config", "takhin");
}

function pathOf(...parts: string[]): string {
  const directory = configDirectory();
  if (directory !== null) return join(directory, ...parts);
  throw new ArgumentError("cannot locate the profiles; set HOME or XDG_CONFIG_HOME");
}

/** Throws `ArgumentError` if the name is invalid. */
export function profilePath(name: string): string {
  if (NAME.test(name)) return pathOf("profiles", name + EXTENSION);
  throw new ArgumentError(
    `"${name}" is not a valid profile name; use up to ${NAME_LENGTH_MAX} ASCII letters, digits, ` +
      '".", "_" and "-", starting with a letter or digit',
  );
}

/** Returns null if the file does not exist. Throws `InputError` for any other failure. */
function ifExists<T>(action: string, run: () => T): T | null {
  try {
    return run();
  } catch (error) {
    const { NotFound, NotADirectory } = Deno.errors;
    if (error instanceof NotFound || error instanceof NotADirectory) return null;
    throw new InputError(`failed to ${action}: ${(error as Error).message}`);
  }
}

export function profileNames(): string[] {
  if (configDirectory() === null || isHidden(pathOf("profiles"))) return [];
  const files = ifExists("list the profiles", () => [...Deno.readDirSync(pathOf("profiles"))]);
  return (files ?? []).filter(({ name }) => name.endsWith(EXTENSION))
    .map(({ name }) => name.slice(0, -EXTENSION.length)).filter((name) => NAME.test(name)).sort();
}

/** Returns the profile's path. Throws `ArgumentError`, with `origin` after the name, if it does not exist. */
export function existingProfilePath(name: string, origin = ""): string {
  const path = profilePath(name);
  const names = profileNames();
  if (names.includes(name)) return path;
  const closest = closestMatch(name, names);
  const fix = closest === null ? "see `takhin profile list`" : `did you mean ${closest}?`;
  throw new ArgumentError(`profile ${name}${origin} not found; ${fix}`);
}

/** The profile that `profile use` selected, which may no longer exist. */
export function currentProfileName(): string | undefined {
  if (configDirectory() === null) return undefined;
  const path = pathOf(CURRENT_FILE);
  if (isHidden(path)) return undefined;
  return ifExists("read the current profile", () => decodeTextLeniently(Deno.readFileSync(path)))
    ?.trim() ||
    undefined;
}

/** A service account's HOME may be another user's or `/dev/null`, which must not stop its commands. */
function isHidden(path: string): boolean {
  try {
    Deno.lstatSync(path);
    return false;
  } catch (error) {
    return error instanceof Deno.errors.PermissionDenied || error instanceof Deno.errors.NotCapable;
  }
}

export function setCurrentProfile(name: string | null): void {
  const path = pathOf(CURRENT_FILE);
  if (name !== null) writePrivateFile(path, `${name}\n`);
  else ifExists("deselect the current profile", () => Deno.removeSync(path));
}

export function deleteProfile(name: string): void {
  const path = existingProfilePath(name);
  ifExists(`delete profile ${name}`, () => Deno.removeSync(path));
}

/** Atomically replaces a file with one that only its owner can read. Throws `InputError`. */
export function writePrivateFile(path: string, text: string): void {
  // A symbolic link, such as one into a dotfiles repository, must survive.
  const target = ifExists(`write ${path}`, () => Deno.realPathSync(path)) ?? path;
  const temporary = `${target}.${crypto.randomUUID()}.tmp`;
  try {
    Deno.mkdirSync(dirname(target), { recursive: true, mode: 0o700 });
    Deno.writeTextFileSync(temporary, text, { createNew: true, mode: 0o600 });
    {
      using file = Deno.openSync(temporary, { write: true });
      file.syncSync();
    }
    Deno.renameSync(temporary, target);
  } catch (error) {
    ifExists(`write ${path}`, () => Deno.removeSync(temporary));
    throw new InputError(`failed to write ${path}: ${(error as Error).message}`);
  }
}
