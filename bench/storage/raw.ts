/** What disk and memory do at most, by the calls that a log makes and nothing else. */
import { joinPath, systemFiles } from "../../lib/fs/files.ts";
import { run } from "../programs.ts";

/** A file that is made anew, and removed afterwards. */
function withFile<T>(folder: string, use: (path: string) => T): T {
  const path = joinPath(folder, "raw");
  try {
    return use(path);
  } finally {
    systemFiles.remove(path);
  }
}

/** Writes `total` bytes at the end of a new file, `bytes` at a time. Returns seconds. */
export function rawAppend(folder: string, bytes: Uint8Array, total: number): number {
  return withFile(folder, (path) => {
    const file = systemFiles.openWrite(path);
    try {
      const begin = performance.now();
      for (let at = 0; at < total; at += bytes.length) file.writeAt(bytes, at);
      return (performance.now() - begin) / 1000;
    } finally {
      file.close();
    }
  });
}

/** The same with one fdatasync at the end, which is part of the time. */
export async function rawWriteAndSync(
  folder: string,
  bytes: Uint8Array,
  total: number,
): Promise<number> {
  const path = joinPath(folder, "raw");
  const file = systemFiles.openWrite(path);
  try {
    const begin = performance.now();
    for (let at = 0; at < total; at += bytes.length) file.writeAt(bytes, at);
    await file.syncData();
    return (performance.now() - begin) / 1000;
  } finally {
    file.close();
    systemFiles.remove(path);
  }
}

/** Writes and forces to the device, `count` times. Returns seconds. */
export async function rawSyncs(folder: string, bytes: Uint8Array, count: number): Promise<number> {
  const path = joinPath(folder, "raw");
  const file = systemFiles.openWrite(path);
  try {
    const begin = performance.now();
    for (let i = 0; i < count; i++) {
      file.writeAt(bytes, i * bytes.length);
      await file.syncData();
    }
    return (performance.now() - begin) / 1000;
  } finally {
    file.close();
    systemFiles.remove(path);
  }
}

/** Reads a file from its beginning to its end, `target` at a time. Returns seconds. */
export function rawRead(path: string, target: Uint8Array): number {
  const file = systemFiles.openRead(path);
  try {
    const size = file.size();
    const begin = performance.now();
    for (let at = 0; at < size; at += target.length) file.readAt(target, at);
    return (performance.now() - begin) / 1000;
  } finally {
    file.close();
  }
}

/** Drops what the page cache has of a file, so that the next reader gets it from the device. */
export async function dropFromCache(path: string): Promise<void> {
  await run(["dd", `if=${path}`, "iflag=nocache", "count=0", "status=none"]);
}

/** Copies all of `source` into `target`, again and again over it. Returns seconds. */
export function rawCopy(source: Uint8Array, target: Uint8Array): number {
  const begin = performance.now();
  for (let at = 0; at + target.length <= source.length; at += target.length) {
    target.set(source.subarray(at, at + target.length));
  }
  return (performance.now() - begin) / 1000;
}

/** Finds the last entry at or before each of `count` values in sorted numbers. Returns seconds. */
export function rawSearch(entries: Int32Array, step: number, count: number): number {
  const end = entries[entries.length - 1];
  let value = 0;
  let found = 0;
  const begin = performance.now();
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
  const seconds = (performance.now() - begin) / 1000;
  if (found < count) throw new Error("every value has an entry before it");
  return seconds;
}

/** Reads `target` from `count` positions of a file. Returns seconds. */
export function rawReadsAt(path: string, target: Uint8Array, step: number, count: number): number {
  const file = systemFiles.openRead(path);
  try {
    const end = file.size() - target.length;
    let position = 0;
    const begin = performance.now();
    for (let i = 0; i < count; i++) {
      position = (position + step * 16) % end;
      file.readAt(target, position);
    }
    return (performance.now() - begin) / 1000;
  } finally {
    file.close();
  }
}
