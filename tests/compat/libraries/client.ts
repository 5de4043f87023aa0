/** The types of the installed `takhin/client`, its guides' examples, and its suite. */
import { codeBlocks } from "../../support/guides/code_blocks.ts";
import { PROJECT } from "../../support/processes/spawn.ts";
import { type Report, requireSame } from "../report.ts";
import { type InstalledProject, type Runtime, RUNTIMES } from "./installed_project.ts";

const CONNECTIONS: readonly string[] = ["plaintext", "mutual TLS", "SCRAM", "OAuth"];

export async function checkClientTypes(project: InstalledProject): Promise<void> {
  await Deno.copyFile(project.pathOf("client_types.mts"), project.pathOf("client_types.cts"));
  await project.tsc(
    "--module nodenext --declaration client_types.mts client_types.cts client_released_types.mts",
  );
  await project.denoCheck("client_types.mts client_released_types.mts");
}

/** The runtimes share a broker, so each has its own topic and group. */
export async function runClientExample(
  project: InstalledProject,
  runtime: Runtime,
  bootstrap: string,
): Promise<void> {
  const source = codeBlocks("docs/develop/client.md", "js")[0].replace("localhost:9092", bootstrap)
    .replace(/"(welcome|greeter)"/g, `"${runtime}-$1"`);
  await project.write("hello.mjs", source);
  requireSame(await project.run(runtime, "hello.mjs"), "hello\n", "the output");
}

/** Compiles the examples of the integrations page, each of which starts with its file name, and runs them. */
export async function runClientIntegrations(
  project: InstalledProject,
  bootstrap: string,
): Promise<void> {
  const page = await Deno.readTextFile(`${PROJECT}/docs/develop/client-details.md`);
  const files: string[] = [];
  for (const [, file, source] of page.matchAll(/^```ts\n\/\/ (\S+)\n([^]*?)^```/gm)) {
    await project.write(file, source.replaceAll("localhost:9092", bootstrap));
    files.push(file);
  }
  await project.tsc(
    "--noEmit false --module nodenext --types node --skipLibCheck " +
      `--experimentalDecorators --emitDecoratorMetadata ${files.join(" ")}`,
  );
  await project.run("node", `client_integrations.mjs ${bootstrap}`);
}

export async function checkClientSuite(
  report: Report,
  project: InstalledProject,
  broker: string,
  settings: object,
  connections = CONNECTIONS,
): Promise<void> {
  for (const runtime of report.sample(RUNTIMES, 1, (name) => `the client on ${name}`)) {
    for (const connection of report.sample(connections, 1, (name) => `the client with ${name}`)) {
      await report.check(
        `${runtime} with ${broker}: the client suite with ${connection}`,
        () => project.runScenarios(runtime, "client_scenarios.mjs", { ...settings, connection }),
      );
    }
  }
}
