/** Opens regular files inside `takhin.connect.file.dirs`, and nothing else. */
import { constants } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { resolve } from "node:path";
import { type ConfigProblem, customKey, InvalidValue } from "../../config/config_def.ts";
import { accessTo, type FileAccess, resolveLinks } from "../../config/file_access.ts";
import { ConfigError, RetriableError } from "../../data/errors.ts";

const DIRECTORIES_KEY = "takhin.connect.file.dirs";

export function fileKey(doc: string) {
  const options = {
    doc:
      `${doc} It must be inside ${DIRECTORIES_KEY}; a relative path starts at the first of them.`,
    importance: "HIGH",
  } as const;
  return customKey("STRING", options, (text) => {
    if (text !== "" && !text.includes("\0")) return text;
    throw new InvalidValue("Specify a file. Standard input and output are not supported.");
  });
}

function invalidFile(file: string, reason: string): ConfigError {
  return new ConfigError("file", `Invalid value ${file} for configuration file: ${reason}`);
}

/** Returns null if there is no such file. */
async function statOf(path: string): Promise<Deno.FileInfo | null> {
  try {
    return await Deno.lstat(path);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

export interface AllowedFile {
  readonly path: string;
  /** Null if the file does not exist. */
  readonly info: Deno.FileInfo | null;
}

/** Throws `ConfigError` unless `file` is inside the directories, and is a regular file or does not exist. */
export async function findAllowedFile(
  file: string,
  access: FileAccess,
): Promise<AllowedFile> {
  const directories = access.fileDirectories;
  if (directories.length === 0) {
    throw invalidFile(
      file,
      `The file connectors are disabled. Set ${DIRECTORIES_KEY} on the node.`,
    );
  }
  const path = await resolveLinks(resolve(directories[0], file));
  const verdict = await accessTo(path, access);
  if (verdict === "protected") {
    throw invalidFile(
      file,
      "It belongs to the node's data, config, plugins, keys, logs or secrets.",
    );
  }
  if (verdict === "outside") {
    throw invalidFile(
      file,
      `The file must be inside ${DIRECTORIES_KEY} (${directories.join(", ")}).`,
    );
  }
  const info = await statOf(path).catch((error) => {
    throw invalidFile(file, error.message);
  });
  if (info === null || info.isFile) return { path, info };
  throw invalidFile(
    file,
    "It must be a regular file, not a directory, pipe, device or broken link.",
  );
}

export async function validateFile(
  file: string,
  access: FileAccess,
): Promise<ConfigProblem[]> {
  try {
    await findAllowedFile(file, access);
    return [];
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return [{ key: error.key, severity: "error", message: error.message }];
  }
}

export async function isSameFile(handle: FileHandle, info: Deno.FileInfo | null): Promise<boolean> {
  const { dev, ino } = await handle.stat();
  return info !== null && info.dev === dev && info.ino === ino;
}

/** Returns null if the file or its directory does not exist. Throws `ConfigError` or `RetriableError`. */
export async function openAllowedFile(
  file: string,
  access: FileAccess,
  flags: number,
): Promise<FileHandle | null> {
  const { path } = await findAllowedFile(file, access);
  let handle: FileHandle;
  try {
    // The path may have become a link or a pipe since the check, so it is checked again afterward.
    handle = await open(path, flags | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  } catch (error) {
    const { code, message } = error as Error & { readonly code?: string };
    if (code === "ENOENT") return null;
    if (code === "EACCES" || code === "EROFS") throw invalidFile(file, message);
    throw new RetriableError(`failed to open ${file}: ${message}`);
  }
  try {
    if (await isSameFile(handle, (await findAllowedFile(file, access)).info)) return handle;
    throw new RetriableError(`failed to open ${file}: it was replaced while it was being opened`);
  } catch (error) {
    await handle.close();
    throw error;
  }
}
