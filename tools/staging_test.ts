import { assertEquals, assertRejects } from "../lib/testing/assert.ts";
import packageJson from "../package.json" with { type: "json" };
import { install } from "./staging.ts";

async function inTemporaryDirectory(test: (directory: string) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir({ prefix: "takhin_" });
  try {
    await test(`${directory}/`);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

Deno.test("install() installs a subset of the locked packages without changing the lock file", () =>
  inTemporaryDirectory(async (directory) => {
    const dependencies = { ajv: packageJson.devDependencies.ajv };
    // `--frozen` fails if Deno has to change the lock file.
    const modules = await install(directory, dependencies);
    const { version } = JSON.parse(await Deno.readTextFile(`${modules}ajv/package.json`));
    assertEquals(version, dependencies.ajv);
  }));

Deno.test("install() rejects a package that is not in the lock file", () =>
  inTemporaryDirectory(async (directory) => {
    const unlocked = () => install(directory, { ajv: "1.0.0" });
    await assertRejects(unlocked, Error, "npm:ajv@1.0.0 is not in deno.lock");
  }));
