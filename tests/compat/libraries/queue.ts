/** The types of the installed `takhin/queue`, and its guide's example. */
import {
  awaitValues,
  EXAMPLE_DEAD_LETTER,
  EXAMPLE_OUTPUT,
  queueExample,
} from "../../support/guides/queue_guide.ts";
import { requireSame } from "../report.ts";
import type { InstalledProject, Runtime } from "./installed_project.ts";

export async function checkQueueTypes(project: InstalledProject): Promise<void> {
  await project.write("emails.mjs", await queueExample("localhost:9092"));
  await project.tsc("--module nodenext queue_types.mts");
  await project.tsc("--module nodenext --types node --allowJs --checkJs emails.mjs");
}

export async function runQueueExample(
  project: InstalledProject,
  runtime: Runtime,
  bootstrap: string,
): Promise<void> {
  const topic = `${runtime}-emails`;
  await project.write("emails.mjs", await queueExample(bootstrap, topic));
  await using program = await project.start(runtime, "emails.mjs", new RegExp(EXAMPLE_OUTPUT[0]));
  await program.waitForLine(new RegExp(EXAMPLE_OUTPUT[1]));
  const deadLetters = await awaitValues(bootstrap, `dlq.${topic}`);
  requireSame(deadLetters.join("\n"), EXAMPLE_DEAD_LETTER, "the dead letters");
  await program.stop();
}
