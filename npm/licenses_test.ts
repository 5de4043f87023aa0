import { resolve } from "node:path";
import { assertEquals, assertMatch, assertThrows } from "../lib/testing/assert.ts";
import { bundledPackages, collectLicenses } from "./licenses.js";

function licensesOf(files: Readonly<Record<string, string>>, name = "a", license = "MIT"): string {
  const directory = Deno.makeTempDirSync({ prefix: "takhin_" });
  try {
    const manifest = JSON.stringify({ name, version: "1.0.0", license });
    for (const [file, text] of Object.entries({ ...files, "package.json": manifest })) {
      Deno.writeTextFileSync(`${directory}/${file}`, text);
    }
    return collectLicenses([directory, `${directory}/`]);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}

Deno.test("collectLicenses() lists a package once, with all of its licenses and notices", () => {
  const files = { "LICENSE-A": "1", "licence.md": "2", "NOTICE": "3", "a.js.LICENSE.txt": "4" };
  assertEquals(licensesOf({ ...files, "a.js": "5" }), "a 1.0.0\n\n1\n\n2\n\n3\n\n4\n");
});

Deno.test("collectLicenses() finds the terms in a README", () => {
  const terms = "Copyright A\n\nPermission is hereby granted";
  const readme = `# a\n\n## License\n\n${terms}\n\n## Usage\n`;
  assertEquals(licensesOf({ "README.md": readme }), `a 1.0.0\n\n${terms}\n`);
});

Deno.test("collectLicenses() rejects a package without its license text", () => {
  const files = { "a.js": "1", "LICENSE": "\n", "NOTICE": "A", "README.md": "## License\n\nMIT" };
  for (const [file, text] of Object.entries(files)) {
    assertThrows(() => licensesOf({ [file]: text }), Error, "a 1.0.0 has no license text");
  }
});

Deno.test("collectLicenses() supplies a known package's text, unless its license changed", () => {
  assertMatch(licensesOf({}, "deno-std"), /the Deno authors.*Permission is hereby granted/s);
  assertThrows(() => licensesOf({}, "deno-std", "GPL-3.0"), Error, "it declares GPL-3.0");
});

Deno.test("bundledPackages() finds scoped and nested packages", () => {
  const inputs = { "main.ts": 0, "../node_modules/a/node_modules/@b/c/lib/d.js": 0 };
  assertEquals(bundledPackages({ inputs }, "/x/y"), [
    resolve("/x/node_modules/a/node_modules/@b/c"),
  ]);
});
