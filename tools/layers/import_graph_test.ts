import { pathToFileURL } from "node:url";
import { assertEquals } from "../../lib/testing/assert.ts";
import { importGraph, parseSourceFile, readSourceFiles } from "./import_graph.ts";

/** The samples use single quotes, so that the layer check does not take them for imports of this file. */
function parse(path: string, ...lines: string[]) {
  return parseSourceFile(path, lines.join("\n").replaceAll("'", '"'));
}

Deno.test("parseSourceFile() finds every form of import and resolves relative paths", () => {
  const { imports } = parse(
    "a/b/file.ts",
    "import type {\n  A,\n  B,\n} from './types.ts';",
    "export type Alias = string;",
    "import { c, type D } from '../mixed.ts';",
    "import './effect.ts';",
    "export type * from './reexported.ts';",
    "const lazy = await import(\n  '../../lazy.ts'\n);",
    "import { z } from 'zod';",
  );
  assertEquals(imports, [
    { target: "a/b/types.ts", isPackage: false, isTypeOnly: true },
    { target: "a/mixed.ts", isPackage: false, isTypeOnly: false },
    { target: "a/b/effect.ts", isPackage: false, isTypeOnly: false },
    { target: "a/b/reexported.ts", isPackage: false, isTypeOnly: true },
    { target: "lazy.ts", isPackage: false, isTypeOnly: false },
    { target: "zod", isPackage: true, isTypeOnly: false },
  ]);
});

Deno.test("importGraph() keeps type imports and omits packages and data files", () => {
  const graph = importGraph([
    parse("a.ts", "import type { B } from './b.ts';", "import 'zod';", "import './deno.json';"),
    parse("b.ts"),
  ]);
  assertEquals([...graph], [["a.ts", ["b.ts"]], ["b.ts", []]]);
});

Deno.test("readSourceFiles() reads nested sources and skips hidden directories and test data", () => {
  const directory = Deno.makeTempDirSync({ prefix: "takhin_" });
  try {
    for (const name of ["ui", ".cache", "testdata"]) {
      Deno.mkdirSync(`${directory}/${name}`);
      for (const file of ["page.tsx", "notes.md"]) {
        Deno.writeTextFileSync(`${directory}/${name}/${file}`, "");
      }
    }
    Deno.writeTextFileSync(`${directory}/main.ts`, "");
    const files = readSourceFiles(pathToFileURL(`${directory}/`));
    assertEquals(files.map(({ path }) => path), ["main.ts", "ui/page.tsx"]);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
});
