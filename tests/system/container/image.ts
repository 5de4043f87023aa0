/** Runs the container image's commands on this machine, through the image's own launcher script. */
import { type ProgramResult, runText } from "../../support/processes/run.ts";
import { takhinCommand } from "../../support/processes/takhin.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

export const DEPLOY = new URL("../../../deploy/", import.meta.url);

type Environment = Readonly<Record<string, string>>;

/** The variables that the Containerfile sets to enable the container's behavior. */
export function imageEnvironment(): Environment {
  const recipe = Deno.readTextFileSync(new URL("Containerfile", DEPLOY));
  return Object.fromEntries(
    [...recipe.matchAll(/^ENV (TAKHIN_\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]),
  );
}

export class LocalImage implements AsyncDisposable {
  private constructor(readonly directory: TemporaryDirectory) {}

  /** Installs the launcher under each name, with the program of the tests as its executable. */
  static async create(names: readonly string[]): Promise<LocalImage> {
    const directory = await TemporaryDirectory.create();
    const quoted = takhinCommand().map((word) => `'${word.replaceAll("'", "'\\''")}'`);
    const program = directory.join("program");
    await Deno.writeTextFile(program, `#!/bin/sh\nexec ${quoted.join(" ")} "$@"\n`, {
      mode: 0o755,
    });
    const launcher = (await Deno.readTextFile(new URL("container/launcher.sh", DEPLOY)))
      .replace(/^program=.*$/m, `program='${program}'`);
    for (const name of names) {
      await Deno.writeTextFile(directory.join(name), launcher, { mode: 0o755 });
    }
    return new LocalImage(directory);
  }

  async run(
    [name, ...args]: readonly string[],
    environment: Environment = {},
  ): Promise<ProgramResult> {
    return await runText([this.directory.join(name), ...args], {
      env: {
        ...imageEnvironment(),
        PATH: `${this.directory.path}:${Deno.env.get("PATH")}`,
        ...environment,
      },
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.directory[Symbol.asyncDispose]();
  }
}
