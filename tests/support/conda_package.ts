/** Installs a program that tests need from conda-forge into `.cache/`, on first use. */
import { CACHE, installOnce, isInstalled, isOnPath } from "./processes/install_once.ts";
import { mustDownload } from "./processes/run.ts";

export class CondaPackage {
  private readonly prefix: string;
  private readonly needsMicromamba: string;

  constructor(
    private readonly name: string,
    private readonly version: string,
    cache = CACHE,
    /** Packages that it needs but does not declare. */
    private readonly extras: readonly string[] = [],
  ) {
    this.prefix = `${cache}${name}-${version}`;
    this.needsMicromamba = `${name} is not installed, and installing it needs micromamba on PATH`;
  }

  /** Why tests that need the package are skipped, or null if they run. In CI they always run. */
  get skipReason(): string | null {
    const canRun = Deno.env.get("CI") || isInstalled(this.prefix) || isOnPath("micromamba");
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
    if (isInstalled(this.prefix)) return;
    if (!isOnPath("micromamba")) throw new Error(this.needsMicromamba);
    const source = ["--override-channels", "--channel=conda-forge", `${this.name}=${this.version}`];
    const args = [
      "create",
      "--yes",
      "--quiet",
      `--prefix=${this.prefix}`,
      ...source,
      ...this.extras,
    ];
    await installOnce(this.prefix, () => mustDownload(["micromamba", ...args]));
  }
}
