/** The TypeScript blocks of each page in docs/streams/ form one program. */
import { assert, assertEquals, assertStringIncludes } from "../../lib/testing/assert.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";

const ROOT = new URL("../../", import.meta.url);

/** These pages connect to a broker. The tests of the examples and of the npm package run the first. */
const LIVE_PAGES = ["README.md", "operations.md"];

function blocksOf(page: string, language: string): string[] {
  const text = Deno.readTextFileSync(new URL(`docs/streams/${page}`, ROOT));
  const block = new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\``, "gm");
  return Array.from(text.matchAll(block), ([, source]) => source);
}

const PROGRAMS = Array.from(Deno.readDirSync(new URL("docs/streams/", ROOT)), ({ name }) => ({
  page: name,
  source: blocksOf(name, "ts").join("\n"),
}));

/** Passes the sources as files to a Deno subcommand, and returns its output. */
async function deno(args: string[], programs: typeof PROGRAMS): Promise<string> {
  await using directory = await TemporaryDirectory.create();
  const files = programs.map(({ page }) => directory.join(`${page}.ts`));
  for (const [i, file] of files.entries()) await Deno.writeTextFile(file, programs[i].source);
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [...args, "--quiet", "--config=deno.json", ...files],
    cwd: ROOT,
  }).output();
  assert(success, new TextDecoder().decode(stderr));
  return new TextDecoder().decode(stdout);
}

Deno.test("docs/streams and the client guide: every page type-checks", async () => {
  // Users see only the published types.
  const directive = (line: string, library: string) =>
    `// @ts-types="${new URL(`sdk/${library}/api.d.ts`, ROOT)}"\n${line}`;
  // One run of the type checker is much cheaper than two.
  const client = { page: "client.md", source: blocksOf("../develop/client.md", "ts").join("\n") };
  const programs = [...PROGRAMS, client].map(({ page, source }) => ({
    page,
    source: source.replace(/^import .* from "takhin\/(streams|client)";$/m, directive),
  }));
  await deno(["check"], programs);
});

for (const { page, source } of PROGRAMS) {
  if (source === "" || LIVE_PAGES.includes(page)) continue;
  Deno.test(`docs/streams/${page}: the program runs, and its assertions hold`, async () => {
    assertEquals(await deno(["run"], [{ page, source }]), "");
  });
}

Deno.test("docs/streams/README.md: the first example prints what the page shows", async () => {
  const page = "README.md";
  const printed = await deno(["run"], [{ page, source: blocksOf(page, "ts")[0] }]);
  assertEquals(printed, blocksOf(page, "text")[0]);
});

Deno.test("docs/streams/README.md: the test of the topology passes", async () => {
  const page = "README.md";
  const [program, _live, test] = blocksOf(page, "ts");
  assertStringIncludes(test, "assert.");
  await deno(["run"], [{ page, source: program + test }]);
});

Deno.test("docs/streams/README.md: the word count example is the page's program", () => {
  const [first, second] = blocksOf("README.md", "ts");
  const example = Deno.readTextFileSync(new URL("examples/streams/word_count.ts", ROOT));
  assertStringIncludes(example, first.slice(0, first.indexOf("const driver")));
  assertStringIncludes(example, second.slice(second.indexOf("\n")));
});
