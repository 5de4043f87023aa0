/** The types of the installed `takhin/client`, and its suite. */
import type { Report } from "../report.ts";
import { type InstalledProject, RUNTIMES } from "./installed_project.ts";

const CONNECTIONS: readonly string[] = ["plaintext", "mutual TLS", "SCRAM", "OAuth"];

export async function checkClientTypes(project: InstalledProject): Promise<void> {
  await Deno.copyFile(project.pathOf("client_types.mts"), project.pathOf("client_types.cts"));
  await project.tsc("--module nodenext --declaration client_types.mts client_types.cts");
  await project.denoCheck("client_types.mts");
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
