/** Stores a directory as JSON, with each file in Base64 by its path. Object keys are too long for a tar header. */
import { readdirSync } from "node:fs";
import { dirname } from "node:path";
import { readTestText } from "../../../lib/testing/testdata.ts";
import type { TemporaryDirectory } from "../../support/temporary_directory.ts";

export type RecordedFiles = Readonly<Record<string, string>>;

/** An evicted segment awaits deletion, and a node recreates its ballast, which has 16 MiB. */
const OMITTED = /\.(deleted|ballast)$/;

export function packFiles(directory: TemporaryDirectory): RecordedFiles {
  return Object.fromEntries(
    readdirSync(directory.path, { recursive: true, encoding: "utf8" }).sort()
      .filter((path) => !OMITTED.test(path) && Deno.statSync(directory.join(path)).isFile)
      .map((path) => [path, Deno.readFileSync(directory.join(path)).toBase64()]),
  );
}

/** `name` is relative to `tests/testdata/released/`. */
export async function unpackFiles(name: string, directory: TemporaryDirectory): Promise<void> {
  const files: RecordedFiles = JSON.parse(await readTestText(`released/${name}`));
  for (const [path, base64] of Object.entries(files)) {
    Deno.mkdirSync(dirname(directory.join(path)), { recursive: true });
    Deno.writeFileSync(directory.join(path), Uint8Array.fromBase64(base64), { mode: 0o600 });
  }
}
