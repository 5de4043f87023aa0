/**
 * `deno task bundle --output FILE`: Takhin in one executable file, for machines like this one. It is made
 * of what is here, without a network: a shell script (`bundle_header.sh`) and, compressed behind it, this
 * Deno, the bundled program and the native bindings.
 */
import { createGzip } from "node:zlib";
import { Readable } from "node:stream";
import { ArgumentError, readArguments } from "../lib/text/args.ts";
import project from "../deno.json" with { type: "json" };
import { stage, start } from "./staging.ts";
import { findTarget } from "./targets.ts";

const OPTIONS = {
  output: { value: "FILE", letter: "o", summary: "The file to write." },
} as const;

/** The folder's files, compressed. `whole` comes last: without it the file was cut. */
async function archive(folder: string): Promise<Uint8Array<ArrayBuffer>> {
  await Deno.writeTextFile(`${folder}whole`, "");
  const names = [...Deno.readDirSync(folder)].map(({ name }) => name).filter((n) => n !== "whole");
  const tar = start("tar", ["-cf", "-", "--", ...names.toSorted(), "whole"], folder, "piped");
  const gzip = Readable.fromWeb(tar.stdout as never).pipe(createGzip({ level: 9 }));
  const bytes = await new Response(Readable.toWeb(gzip) as ReadableStream).bytes();
  if (!(await tar.status).success) throw new Error("tar has failed");
  return bytes;
}

async function header(folder: string, archived: Uint8Array<ArrayBuffer>): Promise<Uint8Array> {
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", archived)).toHex();
  const flags: string[] = JSON.parse(await Deno.readTextFile(`${folder}dist/flags.json`));
  const template = await Deno.readTextFile(new URL("./bundle_header.sh", import.meta.url));
  const text = template
    .replaceAll("@VERSION@", project.version)
    .replaceAll("@TARGET@", Deno.build.target)
    .replaceAll("@HASH@", hash.slice(0, 32))
    .replaceAll("@FLAGS@", flags.join(" "));
  // The offset is part of the text whose length it tells: its digits are filled up.
  const place = "@OFFSET@";
  const offset = String(new TextEncoder().encode(text).length + 1).padStart(place.length, "0");
  return new TextEncoder().encode(text.replaceAll(place, offset));
}

async function bundle(output: string): Promise<void> {
  const temporary = await Deno.makeTempDir({ prefix: "takhin_bundle_" });
  try {
    const folder = await stage(temporary, findTarget(Deno.build.target));
    await Deno.copyFile(Deno.execPath(), `${folder}deno`);
    await Deno.chmod(`${folder}deno`, 0o755);
    const archived = await archive(folder);
    const file = await Deno.open(output, {
      write: true,
      create: true,
      truncate: true,
      mode: 0o755,
    });
    for (const part of [await header(folder, archived), archived]) {
      for (let done = 0; done < part.length;) done += await file.write(part.subarray(done));
    }
    file.close();
    const megabytes = ((await Deno.stat(output)).size / 1e6).toFixed(1);
    console.log(`${output} is written, ${megabytes} MB for ${Deno.build.target}`);
  } finally {
    await Deno.remove(temporary, { recursive: true });
  }
}

if (import.meta.main) {
  try {
    const output = readArguments(Deno.args, OPTIONS).text("output");
    if (output === undefined) throw new ArgumentError("name the file to write with --output FILE");
    await bundle(output);
  } catch (error) {
    console.error(`bundle: ${(error as Error).message}`);
    Deno.exit(error instanceof ArgumentError ? 2 : 1);
  }
}
