/** The first plugin of the guide to `takhin/connect`, built with the installed package. */
import { joinPath } from "../../../lib/fs/files.ts";
import { codeBlocks } from "../../support/guides/code_blocks.ts";
import { PROJECT } from "../../support/processes/spawn.ts";
import { type InstalledProject, RUNTIMES } from "./installed_project.ts";

const GUIDE = "docs/connect/plugins.md";

export async function runPluginExample(project: InstalledProject): Promise<void> {
  await project.write("plugin.ts", codeBlocks(GUIDE, "ts")[0]);
  await project.tsc("--module nodenext --types node plugin.ts");
  const guide = await Deno.readTextFile(joinPath(PROJECT, GUIDE));
  await project.esbuild(/npx esbuild (.*)/.exec(guide)![1]);
  for (const runtime of RUNTIMES) await project.run(runtime, `connect_sink.mjs ${runtime}.txt`);
}
