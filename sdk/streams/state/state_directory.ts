/**
 * The files of one application, in `DIRECTORY/APPLICATION-state`. Each task has a database and a marker.
 *
 * Commits are not fsynced, because Kafka has the changelog. The page cache survives a crash of the process, but a
 * crash of the machine can corrupt a database. So before a database is opened, its marker durably records the boot,
 * and only after the database is closed and fsynced does the marker record that.
 */
import { createHash, randomUUID } from "node:crypto";
import { mkdir, open, readdir, readFile, rename, rm, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import process from "node:process";
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import { filesOf } from "./lmdb.ts";

/** State in any other format is discarded and restored from the changelogs. */
const FORMAT = 1;
const MARKER_NAME = /^task-[\w.-]*-[0-9a-f]{16}\.json$/;
const NAME_CHARACTERS_MAX = 64;
const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

interface Marker {
  readonly format: number;
  readonly taskId: string;
  readonly bootId: string | null;
  /** The size of the database after a clean close, or null while it is open. */
  readonly closedBytes: number | null;
}

/** Null if the boot cannot be identified: on systems other than Linux, or without permission. */
export function readBootId(): Promise<string | null> {
  return readFile("/proc/sys/kernel/random/boot_id", "utf8").then(
    (id) => id.trim() || null,
    () => null,
  );
}

export class StateDirectory {
  readonly path: string;

  constructor(parent: string, applicationId: string, private readonly bootId: string | null) {
    this.path = resolve(parent, `${applicationId}-state`);
  }

  get lockPath(): string {
    return join(this.path, "instance.mdb");
  }

  databasePath(taskId: string): string {
    return join(this.path, `${nameOf(taskId)}.mdb`);
  }

  async create(): Promise<void> {
    await mkdir(this.path, { recursive: true, mode: 0o700 });
  }

  /** Generates the ID on first use. The caller must hold the lock, as for all methods below. */
  async processId(): Promise<string> {
    const path = join(this.path, "process-id");
    const stored = (await orMissing(readFile(path, "utf8")))?.trim();
    if (stored !== undefined && UUID.test(stored)) return stored;
    const generated = randomUUID();
    await this.#replace(path, `${generated}\n`);
    return generated;
  }

  async taskIds(): Promise<string[]> {
    const taskIds = [];
    for (const name of await readdir(this.path)) {
      if (!MARKER_NAME.test(name)) continue;
      const taskId = (await readMarker(join(this.path, name)))?.taskId;
      if (typeof taskId === "string" && name === `${nameOf(taskId)}.json`) taskIds.push(taskId);
    }
    return taskIds;
  }

  /** LMDB does not validate its file, so a database that is not intact must not even be opened. */
  async isIntact(taskId: string): Promise<boolean> {
    const marker = await readMarker(this.#markerPath(taskId));
    const file = await orMissing(stat(this.databasePath(taskId)));
    if (marker?.format !== FORMAT || file === undefined) return false;
    if (marker.closedBytes !== null) return marker.closedBytes === file.size;
    return this.bootId !== null && marker.bootId === this.bootId;
  }

  markOpen(taskId: string): Promise<void> {
    return this.#mark(taskId, null);
  }

  async markClosed(taskId: string): Promise<void> {
    const path = this.databasePath(taskId);
    await fsync(path, "r+");
    await this.#mark(taskId, (await stat(path)).size);
  }

  /** The marker goes last, so that an interrupted removal is found and completed. */
  async remove(taskId: string): Promise<void> {
    const marker = this.#markerPath(taskId);
    for (const path of [...filesOf(this.databasePath(taskId)), `${marker}.tmp`, marker]) {
      await rm(path, { force: true });
    }
  }

  #markerPath(taskId: string): string {
    return join(this.path, `${nameOf(taskId)}.json`);
  }

  #mark(taskId: string, closedBytes: number | null): Promise<void> {
    const marker: Marker = { format: FORMAT, taskId, bootId: this.bootId, closedBytes };
    return this.#replace(this.#markerPath(taskId), `${JSON.stringify(marker)}\n`);
  }

  async #replace(path: string, text: string): Promise<void> {
    const file = await open(`${path}.tmp`, "w");
    try {
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(`${path}.tmp`, path);
    // Windows cannot fsync a directory.
    if (process.platform !== "win32") await fsync(this.path, "r");
  }
}

/** The hash distinguishes IDs that are long, or that differ only in case or in special characters. */
function nameOf(taskId: string): string {
  const hash = createHash("sha256").update(taskId).digest("hex").slice(0, 16);
  return `task-${taskId.replace(/[^\w.-]/g, "_").slice(0, NAME_CHARACTERS_MAX)}-${hash}`;
}

/** Undefined if the file is missing or is not JSON. */
async function readMarker(path: string): Promise<Partial<Marker> | undefined> {
  const text = await orMissing(readFile(path, "utf8"));
  try {
    return text === undefined ? undefined : parsePlainJson(text) ?? undefined;
  } catch {
    return undefined;
  }
}

function orMissing<T>(result: Promise<T>): Promise<T | undefined> {
  return result.catch((error) => {
    if (error.code !== "ENOENT") throw error;
    return undefined;
  });
}

async function fsync(path: string, flags: "r" | "r+"): Promise<void> {
  const file = await open(path, flags);
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}
