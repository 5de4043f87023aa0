/** Installs a program that tests need from conda-forge into `.cache/`, on first use. */
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { mustDownload } from "./processes/run.ts";

export const CACHE = fileURLToPath(new URL("../../.cache/", import.meta.url));

function hasMicromamba(): boolean {
  const directories = (Deno.env.get("PATH") ?? "").split(delimiter);
  return directories.some((directory) => existsSync(join(directory, "micromamba")));
}

export class CondaPackage {
  private readonly prefix: string;
  /** Written last, so that an interrupted installation is repeated. */
  private readonly marker: string;
  private readonly needsMicromamba: string;

  constructor(
    private readonly name: string,
    private readonly version: string,
    private readonly cache = CACHE,
    /** Packages that it needs but does not declare. */
    private readonly extras: readonly string[] = [],
  ) {
    this.prefix = `${cache}${name}-${version}`;
    this.marker = `${this.prefix}/installed`;
    this.needsMicromamba = `${name} is not installed, and installing it needs micromamba on PATH`;
  }

  /** Why tests that need the package are skipped, or null if they run. In CI they always run. */
  get skipReason(): string | null {
    const canRun = Deno.env.get("CI") || existsSync(this.marker) || hasMicromamba();
    return canRun ? null : this.needsMicromamba;
  }

  /** Registers a test that needs the package. */
  test(name: string, fn: (context: Deno.TestContext) => Promise<void>): void {
    const ignore = this.skipReason !== null;
    Deno.test({ name: ignore ? `${name} (skipped: ${this.skipReason})` : name, ignore, fn });
  }

  program(name: string, directory = "bin"): string {
    return `${this.prefix}/${directory}/${name}`;
  }

  async install(): Promise<void> {
    if (existsSync(this.marker)) return;
    if (!hasMicromamba()) throw new Error(this.needsMicromamba);
    await Deno.mkdir(this.cache, { recursive: true });
    using lock = await Deno.open(`${this.prefix}.lock`, { write: true, create: true });
    await lock.lock(true);
    if (existsSync(this.marker)) return;
    if (existsSync(this.prefix)) await Deno.remove(this.prefix, { recursive: true });
    const source = ["--override-channels", "--channel=conda-forge", `${this.name}=${this.version}`];
    const args = [
      "create",
      "--yes",
      "--quiet",
      `--prefix=${this.prefix}`,
      ...source,
      ...this.extras,
    ];
    await mustDownload(["micromamba", ...args]);
    await Deno.writeTextFile(this.marker, "");
  }
}
