/** Builds the files of the executables, which fails if a package has no license text. */
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { NATIVE_PACKAGES, PACKAGE_FILES } from "../../../npm/contents.js";
import { LICENSE_SEPARATOR } from "../../../npm/licenses.js";
import packageJson from "../../../package.json" with { type: "json" };
import { stage, start } from "../../../tools/staging.ts";
import { findTarget } from "../../../tools/targets.ts";

Deno.test("the executables contain Swagger UI, and print the license of every package", async () => {
  await using cleanup = new AsyncDisposableStack();
  const temporary = await Deno.makeTempDir({ prefix: "takhin_" });
  cleanup.defer(() => Deno.remove(temporary, { recursive: true }));
  const staged = await stage(temporary, findTarget(Deno.build.target));
  for (const [path, specifier] of Object.entries(PACKAGE_FILES)) {
    const original = await Deno.readTextFile(new URL(import.meta.resolve(specifier)));
    assertEquals(await Deno.readTextFile(`${staged}dist/${path}`) === original, true, path);
  }

  const flags: string[] = JSON.parse(await Deno.readTextFile(`${staged}dist/flags.json`));
  const args = ["run", ...flags, "dist/main.js", "version", "--licenses"];
  const { code, stdout } = await start(Deno.execPath(), args, staged, "piped").output();
  assertEquals(code, 0);
  const entries = new TextDecoder().decode(stdout).split(LICENSE_SEPARATOR);
  // Only the client libraries contain the WebAssembly codec.
  const { esbuild: _, "@bokuweb/zstd-wasm": __, ...bundled } = packageJson.devDependencies;
  const indirect = ["pg-types", "react", "scheduler", "deno"];
  for (const name of [...Object.keys(bundled), ...NATIVE_PACKAGES, ...indirect]) {
    const text = entries.find((entry) => entry.startsWith(`${name} `)) ?? "";
    assertMatch(text, /permission/i, `the license of ${name} is missing`);
  }
});
