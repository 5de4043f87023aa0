/**
 * A file that marks a configured voter's disk until it joins the voter set. Once a snapshot has
 * replaced the voter history, only this file distinguishes a new disk, which must join, from a
 * removed voter, which must not.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { replaceFile } from "../../lib/fs/replace_file.ts";

const FILE = "join-pending";

export class JoinMarker {
  private readonly path: string;
  private exists: boolean;

  /** `directory` is that of the metadata log. */
  constructor(private readonly files: FileSystem, private readonly directory: string) {
    this.path = joinPath(directory, FILE);
    this.exists = files.exists(this.path);
  }

  get isSet(): boolean {
    return this.exists;
  }

  /** Resolves once the marker is fsynced. */
  async set(): Promise<void> {
    if (this.exists) return;
    await replaceFile(this.files, this.path, new Uint8Array());
    this.exists = true;
  }

  /** Resolves once the removal is fsynced. */
  async clear(): Promise<void> {
    this.exists = false;
    this.files.remove(this.path);
    await this.files.syncDirectoryInBackground(this.directory);
  }
}
