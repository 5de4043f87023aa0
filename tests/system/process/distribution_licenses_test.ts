/** Builds the files of the executables, which fails if a package has no license text. */
import { createRequire } from "node:module";
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { ABSENT_PACKAGES, NATIVE_PACKAGES, PACKAGE_FILES } from "../../../npm/contents.js";
import { LICENSE_SEPARATOR } from "../../../npm/licenses.js";
import packageJson from "../../../package.json" with { type: "json" };
import { stage, start } from "../../../tools/staging.ts";
import { findTarget } from "../../../tools/targets.ts";

Deno.test("the executables contain Swagger UI and placeholders, and print their commit and licenses", async () => {
  await using cleanup = new AsyncDisposableStack();
  const temporary = await Deno.makeTempDir({ prefix: "takhin_" });
  cleanup.defer(() => Deno.remove(temporary, { recursive: true }));
  const commit = `${"c0ffee12".repeat(5)}-dirty`;
  const staged = await stage(temporary, findTarget(Deno.build.target), commit);
  // Without a placeholder, the search would continue in the shared temporary directory.
  for (const name of ABSENT_PACKAGES) {
    const placeholder = Deno.realPathSync(`${staged}node_modules/${name}/index.js`);
    assertEquals(createRequire(`${staged}dist/main.js`).resolve(name), placeholder);
  }
  for (const [path, specifier] of Object.entries(PACKAGE_FILES)) {
    const original = await Deno.readTextFile(new URL(import.meta.resolve(specifier)));
    assertEquals(await Deno.readTextFile(`${staged}dist/${path}`) === original, true, path);
  }

  const flags: string[] = JSON.parse(await Deno.readTextFile(`${staged}dist/flags.json`));
  const version = async (option: string) => {
    const args = ["run", ...flags, "dist/main.js", "version", option];
    const { code, stdout } = await start(Deno.execPath(), args, staged, "piped").output();
    assertEquals(code, 0);
    return new TextDecoder().decode(stdout);
  };
  assertEquals(JSON.parse(await version("--json")).commit, commit);
  const entries = (await version("--licenses")).split(LICENSE_SEPARATOR);
  // Only the client libraries contain the WebAssembly codec.
  const { esbuild: _, "@bokuweb/zstd-wasm": __, ...bundled } = packageJson.devDependencies;
  const indirect = ["pg-types", "react", "scheduler", "deno"];
  for (const name of [...Object.keys(bundled), ...NATIVE_PACKAGES, ...indirect]) {
    const text = entries.find((entry) => entry.startsWith(`${name} `)) ?? "";
    assertMatch(text, /permission/i, `the license of ${name} is missing`);
  }
});
