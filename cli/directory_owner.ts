/** Keeps a directory usable by the node's user after root has run an offline command on it (ADR 68). */
import { lchownSync, lstatSync, readdirSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { InputError } from "./command.ts";

const ROOT_UID = 0;

interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** Returns the owner of `path`, or of its nearest parent if it does not exist. */
function ownerOf(path: string): Owner {
  return statSync(path, { throwIfNoEntry: false }) ?? ownerOf(dirname(path));
}

/** Does not follow symbolic links, which the directory's owner controls. */
function transferEntries(directory: string, owner: Owner): void {
  for (const name of readdirSync(directory)) {
    if (name === "lost+found") continue;
    const path = join(directory, name);
    const status = lstatSync(path);
    if (status.isDirectory()) transferEntries(path, owner);
    if (status.uid === ROOT_UID) lchownSync(path, owner.uid, owner.gid);
  }
}

/** Returns `path` and its parents, as far as they do not exist. */
function missingPaths(path: string): string[] {
  return statSync(path, { throwIfNoEntry: false }) ? [] : [path, ...missingPaths(dirname(path))];
}

/**
 * Notes who owns a directory before a command writes to it. The returned function gives root's files
 * in it to that user, so call it only on a directory that is known to be a node's. It does nothing
 * unless this process is root and the owner is not. It throws `InputError`.
 */
export function preserveOwner(path: string): () => void {
  if (Deno.uid() !== ROOT_UID) return () => {};
  const directory = resolve(path);
  // The root directory of a volume can be writable by the node, but belong to another user.
  const owner = [join(directory, "meta.properties"), directory].map(ownerOf)
    .find(({ uid }) => uid !== ROOT_UID);
  if (owner === undefined) return () => {};
  const created = missingPaths(directory);
  return () => {
    try {
      transferEntries(directory, owner);
      for (const each of created) lchownSync(each, owner.uid, owner.gid);
    } catch (error) {
      throw new InputError(
        `failed to give the files in ${directory} to its owner: ${(error as Error).message}; ` +
          `before you start the node, run: chown -R ${owner.uid}:${owner.gid} ${directory}`,
      );
    }
  };
}

/** Returns a test for the files that may be hard-linked into a directory. A link shares the file's owner. */
export function linkableInto(directory: string): (file: string) => boolean {
  if (Deno.uid() !== ROOT_UID) return () => true;
  const { uid } = ownerOf(resolve(directory));
  return (file) => statSync(file).uid === uid;
}

/** Returns a note if restored files still belong to root, because the node's user is unknown. */
export function rootOwnerNotes(directory: string): string[] {
  if (Deno.uid() !== ROOT_UID || ownerOf(resolve(directory)).uid !== ROOT_UID) return [];
  return [
    `The files belong to root. If the node has another user, run: chown -R USER: ${directory}`,
  ];
}
