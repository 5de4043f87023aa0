/** `deno task smoke`: tests one build of Takhin in the form in which it is distributed. */
import { basename, join, resolve } from "node:path";
import { assertStringIncludes } from "../../lib/testing/assert.ts";
import { ArgumentError, type Arguments, readArguments } from "../../lib/text/args.ts";
import { buildCommit } from "../../npm/commit.js";
import packageJson from "../../package.json" with { type: "json" };
import { ARTIFACTS, localImage, VERSION } from "../../tools/release/artifacts.ts";
import { execute } from "../../tools/release/execute.ts";
import { outputOf } from "../support/processes/run.ts";
import { PROJECT } from "../support/processes/spawn.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";
import { checkIdentity } from "./identity.ts";
import { checkImage, copyProgram } from "./image.ts";

const OPTIONS = {
  image: { value: "NAME", summary: "Test this image of the local Docker engine" },
  commit: { value: "HASH", summary: "Commit that the build must report (default: this clone's)" },
  help: { summary: "Show this help" },
} as const;

const USAGE = `Usage: deno task smoke (FILE | --image NAME) [--commit HASH]

FILE is an executable, a bundle, or a file from \`deno task release build\`.

${
  Object.entries(OPTIONS).map(([name, { summary }]) => `  --${name.padEnd(8)}${summary}`).join("\n")
}`;

async function testProgram(program: string, commit: string): Promise<void> {
  await checkIdentity([program], commit);
  const env = { TEST_PROGRAM: program };
  await execute([Deno.execPath(), "task", "test", "tests/executable/smoke.ts"], { env });
}

async function testImage(image: string, work: string, commit: string): Promise<void> {
  await checkImage(image, commit);
  await testProgram(await copyProgram(image, join(work, "program")), commit);
}

async function testPackage(file: string, cwd: string, commit: string): Promise<void> {
  await Deno.writeTextFile(join(cwd, "package.json"), "{}");
  await execute(["npm", "install", "--no-audit", "--no-fund", file], { cwd });
  const modules = Object.keys(packageJson.exports).filter((path) => !path.endsWith(".json"));
  for (const specifier of modules.map((path) => `"takhin${path.slice(1)}"`)) {
    await execute(["node", "--eval", `require(${specifier}); import(${specifier});`], { cwd });
  }
  await testProgram(join(cwd, "node_modules/.bin/takhin"), commit);
}

/** Unlike the chart in the source tree, a packaged chart must render without any values. */
async function testChart(file: string): Promise<void> {
  await execute(["helm", "lint", "--strict", file]);
  assertStringIncludes(await outputOf(["helm", "template", "takhin", file]), `:${VERSION}"\n`);
}

async function testFile(file: string, work: string, commit: string): Promise<void> {
  const artifact = ARTIFACTS.find((each) => each.file === basename(file));
  switch (artifact?.kind) {
    case undefined:
      return await testProgram(file, commit);
    case "executable":
      await execute(["tar", "-xzf", file, "-C", work]);
      return await testProgram(join(work, "takhin"), commit);
    case "image":
      await execute(["docker", "load", `--input=${file}`]);
      return await testImage(localImage(artifact.platform!), work, commit);
    case "npm":
      return await testPackage(file, work, commit);
    case "chart":
      return await testChart(file);
  }
}

async function main(args: Arguments): Promise<void> {
  if (args.has("help")) return console.log(USAGE);
  const image = args.text("image");
  if (args.positional.length !== (image === undefined ? 1 : 0)) {
    throw new ArgumentError(`pass either one file or --image\n${USAGE}`);
  }
  const commit = args.text("commit") ?? buildCommit(PROJECT);
  if (commit === null) throw new ArgumentError("failed to determine the commit; pass --commit");
  await using work = await TemporaryDirectory.create();
  if (image === undefined) await testFile(resolve(args.positional[0]), work.path, commit);
  else await testImage(image, work.path, commit);
  console.log(`${image ?? args.positional[0]} passed the smoke test`);
}

try {
  await main(readArguments(Deno.args, OPTIONS));
} catch (error) {
  // The stack trace shows which check failed, and the cleanup may have failed too.
  console.error(error instanceof ArgumentError ? `smoke: ${error.message}` : error);
  Deno.exit(error instanceof ArgumentError ? 2 : 1);
}
