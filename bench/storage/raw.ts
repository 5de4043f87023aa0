/** Raw disk and memory baselines, which use only the system calls that a log uses. */
import { joinPath, systemFiles } from "../../lib/fs/files.ts";

/** Calls `use` with the path of a temporary file, and then deletes the file. */
function withFile<T>(directory: string, use: (path: string) => T): T {
  const path = joinPath(directory, "raw");
  try {
    return use(path);
  } finally {
    systemFiles.remove(path);
  }
}

/** Appends `bytes` to a new file repeatedly, up to `total` bytes. Returns the elapsed seconds. */
export function rawAppend(directory: string, bytes: Uint8Array, total: number): number {
  return withFile(directory, (path) => {
    const file = systemFiles.openWrite(path);
    try {
      const startMs = performance.now();
      for (let at = 0; at < total; at += bytes.length) file.writeAt(bytes, at);
      return (performance.now() - startMs) / 1000;
    } finally {
      file.close();
    }
  });
}

/** Like `rawAppend()`, but the time includes one final fdatasync. */
export async function rawWriteAndSync(
  directory: string,
  bytes: Uint8Array,
  total: number,
): Promise<number> {
  const path = joinPath(directory, "raw");
  const file = systemFiles.openWrite(path);
  try {
    const startMs = performance.now();
    for (let at = 0; at < total; at += bytes.length) file.writeAt(bytes, at);
    await file.syncData();
    return (performance.now() - startMs) / 1000;
  } finally {
    file.close();
    systemFiles.remove(path);
  }
}

/** Writes and fsyncs `count` times. Returns the elapsed seconds. */
export async function rawSyncs(
  directory: string,
  bytes: Uint8Array,
  count: number,
): Promise<number> {
  const path = joinPath(directory, "raw");
  const file = systemFiles.openWrite(path);
  try {
    const startMs = performance.now();
    for (let i = 0; i < count; i++) {
      file.writeAt(bytes, i * bytes.length);
      await file.syncData();
    }
    return (performance.now() - startMs) / 1000;
  } finally {
    file.close();
    systemFiles.remove(path);
  }
}

/** Reads a whole file in chunks the size of `target`. Returns the elapsed seconds. */
export function rawRead(path: string, target: Uint8Array): number {
  const file = systemFiles.openRead(path);
  try {
    const size = file.size();
    const startMs = performance.now();
    for (let at = 0; at < size; at += target.length) file.readAt(target, at);
    return (performance.now() - startMs) / 1000;
  } finally {
    file.close();
  }
}

/**
 * Copies `source` into `target` one chunk at a time, overwriting it each time. Returns the elapsed
 * seconds.
 */
export function rawCopy(source: Uint8Array, target: Uint8Array): number {
  const startMs = performance.now();
  for (let at = 0; at + target.length <= source.length; at += target.length) {
    target.set(source.subarray(at, at + target.length));
  }
  return (performance.now() - startMs) / 1000;
}

/**
 * Runs `count` binary searches for the floor entry in a sorted array. Returns the elapsed seconds.
 */
export function rawSearch(entries: Int32Array, step: number, count: number): number {
  const end = entries[entries.length - 1];
  let value = 0;
  let found = 0;
  const startMs = performance.now();
  for (let i = 0; i < count; i++) {
    value = (value + step) % end;
    let low = 0;
    let high = entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (entries[middle] <= value) low = middle + 1;
      else high = middle;
    }
    found += low;
  }
  const seconds = (performance.now() - startMs) / 1000;
  if (found < count) throw new Error("binary search found no floor entry for some value");
  return seconds;
}

/** Reads into `target` at `count` positions of a file. Returns the elapsed seconds. */
export function rawReadsAt(path: string, target: Uint8Array, step: number, count: number): number {
  const file = systemFiles.openRead(path);
  try {
    const end = file.size() - target.length;
    let position = 0;
    const startMs = performance.now();
    for (let i = 0; i < count; i++) {
      position = (position + step * 16) % end;
      file.readAt(target, position);
    }
    return (performance.now() - startMs) / 1000;
  } finally {
    file.close();
  }
}
