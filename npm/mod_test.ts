import { assertEquals } from "../lib/testing/assert.ts";
import project from "../deno.json" with { type: "json" };
import packageJson from "../package.json" with { type: "json" };
import * as embedded from "../mod.ts";
import type * as published from "./mod.d.ts";

/** These assignments compile only if the implementation matches the published types. */
const _startBroker: (options?: published.StartOptions) => Promise<published.Broker> =
  embedded.startBroker;
const _startCluster: (options?: published.ClusterOptions) => Promise<published.Cluster> =
  embedded.startCluster;

Deno.test("npm package: its version and dependency versions match deno.json", () => {
  assertEquals(packageJson.version, project.version);
  const tested = Object.values(project.imports);
  const named = { ...packageJson.dependencies, ...packageJson.devDependencies };
  for (const [name, version] of Object.entries(named)) {
    if (name === "esbuild") continue; // Used only to build the bundle.
    const matches = tested.filter((target) => target.startsWith(`npm:${name}@`));
    assertEquals(
      matches.every((target) => target.startsWith(`npm:${name}@${version}`)),
      true,
      name,
    );
    assertEquals(matches.length > 0, true, `${name} is not in deno.json`);
  }
});

Deno.test("npm package: its Deno version matches the README", async () => {
  const readme = await Deno.readTextFile(new URL("../README.md", import.meta.url));
  for (const version of Object.values(packageJson.optionalDependencies)) {
    assertEquals(readme.includes(`npx -y deno@${version} task start`), true, version);
  }
});
