/** The types of the installed `takhin/streams`, and the two programs of its guide. */
import { joinPath } from "../../../lib/fs/files.ts";
import { mustRun } from "../../support/processes/run.ts";
import { PROJECT } from "../../support/processes/spawn.ts";
import { takhinInvocation } from "../../support/processes/takhin.ts";
import { requireSame } from "../report.ts";
import type { InstalledProject, Runtime } from "./installed_project.ts";

const GUIDE = joinPath(PROJECT, "docs/streams/README.md");
const MODULE_OPTIONS = ["--module nodenext", "--module preserve --moduleResolution bundler"];

/** The guide's second block replaces the end of its first program. */
async function readGuide(): Promise<{ first: string; live: string; output: string }> {
  const text = await Deno.readTextFile(GUIDE);
  const blocks = (language: string) =>
    text.split(`\`\`\`${language}\n`).slice(1).map((rest) => rest.split("```")[0]);
  const [first, ending] = blocks("ts");
  return { first, live: first.split("const driver")[0] + ending, output: blocks("text")[0] };
}

/** `skipLibCheck` only hides errors, so the checks run without it. */
export async function checkStreamsTypes(project: InstalledProject): Promise<void> {
  const { first, live } = await readGuide();
  await project.write("count.mts", first);
  await project.write("count_live.mts", live);
  const files = "count.mts count_live.mts streams_types.mts";
  for (const options of MODULE_OPTIONS) {
    await project.tsc(`${options} count.mts`);
    await project.tsc(`${options} --lib es2022 --types node ${files}`);
  }
  await project.denoCheck(files);
}

export async function runFirstExample(project: InstalledProject, runtime: Runtime): Promise<void> {
  const { first, output } = await readGuide();
  await project.write("count.mjs", first);
  requireSame(await project.run(runtime, "count.mjs"), output, "the output");
  await project.run(runtime, "streams_without_lmdb.mjs");
}

export async function runLiveExample(
  project: InstalledProject,
  runtime: Runtime,
  bootstrap: string,
): Promise<void> {
  const { live, output } = await readGuide();
  const source = live.replace("127.0.0.1:9092", bootstrap)
    .replace(/"(lines|word-counts?)"/g, `"${runtime}-$1"`);
  await project.write("count_live.mjs", source);
  await project.write("line.txt", "To be or not to be\n");
  const takhin = (...args: string[]) =>
    mustRun(...takhinInvocation([...args, "--bootstrap-server", bootstrap]));
  await takhin("topic", "create", `${runtime}-lines`, "--partitions", "2");
  await takhin("produce", `${runtime}-lines`, "--file", project.pathOf("line.txt"));
  await using program = await project.start(runtime, "count_live.mjs", /Counting words/);
  const updates = await takhin(
    ...["consume", `${runtime}-word-counts`],
    ...["--keys", "--key-separator", ":", "--follow", "--max", "6"],
  );
  // The order of different keys depends on their partitions.
  const sorted = (text: string) => text.split("\n").sort().join("\n");
  requireSame(sorted(new TextDecoder().decode(updates)), sorted(output), "the updates");
  await program.stop();
}
