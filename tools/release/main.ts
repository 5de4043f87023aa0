/** `deno task release`: the steps of the release workflow (docs/internals/releasing.md). */
import { resolve } from "node:path";
import { ArgumentError, type Arguments, readArguments } from "../../lib/text/args.ts";
import { runText } from "../../tests/support/processes/run.ts";
import { ARTIFACTS, findArtifacts, VERSION } from "./artifacts.ts";
import { build } from "./build.ts";
import { npmIntegrity, writeChecksums } from "./checksums.ts";
import { execute } from "./execute.ts";
import { findPublished, NOTHING_PUBLISHED, planPublication } from "./publish.ts";
import { declaredVersions, verifyTag } from "./versions.ts";

const DEFAULT_DIRECTORY = ".cache/release";

const OPTIONS = {
  "directory": { value: "DIR", summary: `Artifact directory (default: ${DEFAULT_DIRECTORY})` },
  "repository": { value: "OWNER/NAME", summary: "GitHub repository (default: $GITHUB_REPOSITORY)" },
  "dry-run": { summary: "Print the commands of publish instead of running them" },
  "help": { summary: "Show this help" },
} as const;

const USAGE = `Usage: deno task release (verify TAG | build ARTIFACT | publish) [OPTION]...

${
  Object.entries(OPTIONS).map(([name, { summary }]) => `  --${name.padEnd(12)}${summary}`).join(
    "\n",
  )
}

Artifacts: ${ARTIFACTS.map(({ name }) => name).join(", ")}`;

function requireRepository(repository = ""): string {
  if (/^[\w-]+\/[\w.-]+$/.test(repository)) return repository;
  throw new ArgumentError(`--repository must be OWNER/NAME, got "${repository}"`);
}

async function publish(directory: string, repository: string, isDryRun: boolean): Promise<void> {
  const artifacts = findArtifacts(directory);
  const omitted = ARTIFACTS.filter((each) => !artifacts.includes(each)).map(({ name }) => name);
  if (omitted.length > 0) console.log(`::warning::The release omits ${omitted.join(", ")}.`);
  const files = artifacts.map(({ file }) => file);
  const checksums = await writeChecksums(directory, files);
  console.log(checksums);
  const content = { files, checksums, npmIntegrity: await npmIntegrity(directory) };
  const release = { version: VERSION, repository, directory, ...content };
  const published = isDryRun ? NOTHING_PUBLISHED : await findPublished(release, runText);
  const commands = planPublication(release, published);
  for (const command of commands) {
    if (isDryRun) console.log(`would run: ${command.join(" ")}`);
    else await execute(command, { cwd: directory });
  }
  if (commands.length === 0) console.log(`version ${VERSION} is already published`);
}

async function main(args: Arguments): Promise<void> {
  const [command, operand] = args.positional;
  const operands = args.positional.length - 1;
  const directory = resolve(args.text("directory") ?? DEFAULT_DIRECTORY);
  const repository = args.text("repository") ?? Deno.env.get("GITHUB_REPOSITORY");
  const artifact = ARTIFACTS.find(({ name }) => name === operand);
  if (args.has("help")) console.log(USAGE);
  else if (command === "verify" && operands === 1) verifyTag(operand, declaredVersions());
  else if (command === "build" && operands === 1 && artifact !== undefined) {
    const usesRepository = repository || artifact.kind === "image" || artifact.kind === "chart";
    await build(artifact, directory, usesRepository ? requireRepository(repository) : undefined);
  } else if (command === "publish" && operands === 0) {
    await publish(directory, requireRepository(repository), args.has("dry-run"));
  } else throw new ArgumentError(`invalid command "${args.positional.join(" ")}"\n${USAGE}`);
}

try {
  await main(readArguments(Deno.args, OPTIONS));
} catch (error) {
  console.error(`release: ${(error as Error).message}`);
  Deno.exit(error instanceof ArgumentError ? 2 : 1);
}
