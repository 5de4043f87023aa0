/** Writes the instrumented copy of the project in which the tests run. */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { instrument } from "./instrument.ts";
import type { Mutant } from "./mutants.ts";

export interface ProjectCopy extends Disposable {
  readonly path: string;
}

/** A mutant's ID is its index. The copy's path is constant, because Deno caches modules by path. */
export function copyProject(root: string, mutants: readonly Mutant[]): ProjectCopy {
  const path = join(tmpdir(), `takhin_mutants_${hash("sha256", root).slice(0, 8)}`);
  const lock = Deno.openSync(`${path}.lock`, { create: true, write: true });
  if (!lock.tryLockSync(true)) throw new Error(`another run is using ${path}: wait until it ends`);
  const remove = () => rmSync(path, { recursive: true, force: true });
  remove();
  const list = ["ls-files", "-z", "--cached", "--others", "--exclude-standard", ":!.cache"];
  for (const file of execFileSync("git", list, { cwd: root, encoding: "utf8" }).split("\0")) {
    if (file === "" || !existsSync(join(root, file))) continue;
    Deno.mkdirSync(dirname(join(path, file)), { recursive: true });
    Deno.copyFileSync(join(root, file), join(path, file));
  }
  Deno.mkdirSync(join(root, ".cache"), { recursive: true });
  Deno.symlinkSync(join(root, ".cache"), join(path, ".cache"));
  const switches = pathToFileURL(join(path, "tools/mutation/switches.ts"));
  for (const [file, entries] of Map.groupBy(mutants.entries(), ([, mutant]) => mutant.path)) {
    const target = join(path, file);
    Deno.writeTextFileSync(target, instrument(Deno.readTextFileSync(target), entries, switches));
  }
  return {
    path,
    [Symbol.dispose](): void {
      remove();
      lock.close();
    },
  };
}
