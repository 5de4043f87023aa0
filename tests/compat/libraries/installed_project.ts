/** An application's directory, with the packed package and the files of `project/`. */
import packageJson from "../../../package.json" with { type: "json" };
import { joinPath } from "../../../lib/fs/files.ts";
import { mustDownload, mustRun } from "../../support/processes/run.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { packedPackage } from "../packed_package.ts";
import { compatFile } from "../paths.ts";

const TOOLS = "node@20.20.2 bun@1.5.0 typescript@7.1.2 @types/node@20 @tsconfig/strictest@2.0.9";
const BUNDLER = `esbuild@${packageJson.devDependencies.esbuild}`;
const OPTIONAL_PACKAGES = "lmdb@3.5.9 zod@4.6.7";
/** The examples in docs/develop/client-details.md use these. */
const FRAMEWORKS =
  "@nestjs/common@11.2.16 @nestjs/core@11.2.16 reflect-metadata@0.2.2 rxjs@7.8.2 " +
  "@opentelemetry/api@1.9.1 @opentelemetry/sdk-trace-node@2.12.2";

const deno = (command: string) =>
  `'${Deno.execPath()}' ${command} --no-config --node-modules-dir=manual`;

const COMMANDS = {
  node: "node_modules/.bin/node",
  bun: "node_modules/.bin/bun",
  deno: deno("run --allow-all"),
} as const;

export type Runtime = keyof typeof COMMANDS;

export const RUNTIMES = Object.keys(COMMANDS) as readonly Runtime[];

const inDirectory = (
  directory: string,
  command: string,
) => ["sh", "-c", `cd "$0" && exec ${command}`, directory];

const npm = (directory: string, args: string) =>
  mustDownload(inDirectory(directory, `npm ${args} --no-audit --no-fund --prefer-offline`));

export class InstalledProject {
  constructor(private readonly directory: string) {}

  async install(): Promise<void> {
    await this.write("package.json", '{"private":true}');
    await npm(this.directory, `install '${await packedPackage()}' ${TOOLS} ${BUNDLER}`);
    for await (const { name } of Deno.readDir(compatFile("libraries/project"))) {
      await Deno.copyFile(compatFile(`libraries/project/${name}`), this.pathOf(name));
    }
  }

  async addOptionalPackages(): Promise<void> {
    await npm(this.directory, `install ${OPTIONAL_PACKAGES} ${FRAMEWORKS}`);
  }

  pathOf(file: string): string {
    return joinPath(this.directory, file);
  }

  write(file: string, text: string): Promise<void> {
    return Deno.writeTextFile(this.pathOf(file), text);
  }

  async tsc(args: string): Promise<void> {
    await this.execute(`node_modules/.bin/tsc --noEmit --strict --target es2022 ${args}`);
  }

  async esbuild(args: string): Promise<void> {
    await this.execute(`node_modules/.bin/esbuild ${args}`);
  }

  async denoCheck(files: string): Promise<void> {
    await this.execute(`${deno("check")} ${files}`);
  }

  /** Returns the standard output of a program, which must exit by itself. */
  run(runtime: Runtime, args: string): Promise<string> {
    return this.execute(`${COMMANDS[runtime]} ${args}`);
  }

  async runScenarios(runtime: Runtime, file: string, settings: object): Promise<void> {
    await this.write("settings.json", JSON.stringify({ ...settings, prefix: runtime }));
    await this.run(runtime, `${file} settings.json`);
  }

  start(runtime: Runtime, file: string, readyLine: RegExp): Promise<RunningProgram> {
    const log = this.pathOf(`${file}.${runtime}.log`);
    const command = inDirectory(this.directory, `${COMMANDS[runtime]} ${file}`);
    return new RunningProgram(runtime, command, { logPath: log }).ready(readyLine);
  }

  private async execute(command: string): Promise<string> {
    return new TextDecoder().decode(await mustRun(inDirectory(this.directory, command)));
  }
}
