/** Computes the checksums of a release's files. */
import { createHash } from "node:crypto";
import { join } from "node:path";
import { CHECKSUMS_FILE, NPM_FILE } from "./artifacts.ts";

async function digest(path: string, algorithm: string, encoding: "hex" | "base64") {
  const hash = createHash(algorithm);
  for await (const chunk of (await Deno.open(path)).readable) hash.update(chunk);
  return hash.digest(encoding);
}

/** Writes the checksums in the format of `sha256sum`, and returns them. */
export async function writeChecksums(directory: string, files: readonly string[]): Promise<string> {
  let text = "";
  for (const file of files) {
    text += `${await digest(join(directory, file), "sha256", "hex")}  ${file}\n`;
  }
  await Deno.writeTextFile(join(directory, CHECKSUMS_FILE), text);
  return text;
}

/** Returns the npm package's checksum in the format of the registry's `dist.integrity`. */
export async function npmIntegrity(directory: string): Promise<string> {
  return `sha512-${await digest(join(directory, NPM_FILE), "sha512", "base64")}`;
}
