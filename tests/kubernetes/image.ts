/**
 * Stands in for the container image and runtime: the unpacked bundle and the host's `/usr`, in a
 * read-only root that bubblewrap builds.
 */
import { PROJECT } from "../support/processes/spawn.ts";
import { BUBBLEWRAP, run } from "./tools.ts";

export interface Sandbox {
  readonly user: number;
  readonly env: Readonly<Record<string, string>>;
  readonly mounts: readonly { source: string; target: string; readOnly?: boolean }[];
}

/** The user of `deploy/Containerfile`. */
export const IMAGE_USER = 10001;
const HOME = "/var/lib/takhin";
const SYSTEM_PATHS = ["/usr", "/bin", "/lib", "/lib64", "/etc/alternatives", "/etc/ssl"];

export class Image {
  private constructor(
    private readonly directory: string,
    private readonly hostsFile: string,
    private readonly env: Readonly<Record<string, string>>,
  ) {}

  static async build(directory: string, hostsFile: string): Promise<Image> {
    const recipe = await Deno.readTextFile(`${PROJECT}deploy/Containerfile`);
    const variables = [...recipe.matchAll(/^ENV (\w+)=(.*)$/gm)].map((match) => match.slice(1));
    const env = { PATH: "/usr/local/bin:/usr/bin:/bin", HOME, ...Object.fromEntries(variables) };
    const bundle = `${directory}/bundle`;
    await run([Deno.execPath(), "task", `--cwd=${PROJECT}`, "bundle", `--output=${bundle}`]);
    await run([bundle, "--unpack", `${directory}/local/libexec/takhin`]);
    await run(["install", "-d", `${directory}/local/bin`]);
    await Deno.symlink("../libexec/takhin/takhin", `${directory}/local/bin/takhin`);
    await Deno.writeTextFile(`${directory}/host.conf`, "multi on\n");
    await Deno.writeTextFile(`${directory}/nsswitch.conf`, "hosts: files\n");
    return new Image(directory, hostsFile, env);
  }

  /** Returns the command line that runs `command` as PID 1 of a container. */
  wrap({ user, env, mounts }: Sandbox, command: readonly string[]): string[] {
    const { directory } = this;
    const readOnly = [
      ...SYSTEM_PATHS.map((path) => [path, path]),
      [`${directory}/local`, "/usr/local"],
      [`${directory}/host.conf`, "/etc/host.conf"],
      [`${directory}/nsswitch.conf`, "/etc/nsswitch.conf"],
      [this.hostsFile, "/etc/hosts"],
    ];
    return [
      BUBBLEWRAP.program("bwrap"),
      ...["--unshare-pid", "--as-pid-1", "--proc", "/proc", "--dev", "/dev", "--clearenv"],
      // Directories that bubblewrap creates implicitly are private to root.
      ...["/etc", "/etc/takhin", "/run", HOME].flatMap((path) => ["--dir", path]),
      ...readOnly.flatMap((paths) => ["--ro-bind-try", ...paths]),
      ...mounts.flatMap((
        each,
      ) => [each.readOnly ? "--ro-bind" : "--bind", each.source, each.target]),
      ...Object.entries({ ...this.env, ...env }).flatMap((entry) => ["--setenv", ...entry]),
      ...["--remount-ro", "/", "--chdir", "/"],
      ...["setpriv", `--reuid=${user}`, `--regid=${user}`, "--clear-groups", "--no-new-privs"],
      ...command,
    ];
  }
}
