/**
 * `packages`: Takhin as the npm package and as one file, in an empty folder of a user with an empty home.
 * What the documentation shows is run, and the whole-system tests on each form.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { dataFolder, emptyFolder, PROJECT } from "../paths.ts";
import { mustDownload, mustRun } from "../processes.ts";
import type { Report } from "../report.ts";

/** They restart nodes and need the workers, which are modules of their own in a bundle. */
export const SYSTEM_TESTS = ["stop", "crash", "compaction", "cli", "damage", "kafkajs", "nodes"];

/** The JavaScript examples of a page that are tests, as its readers copy them, by the names of their files. */
async function testsOf(page: string): Promise<[file: string, source: string][]> {
  const text = await Deno.readTextFile(joinPath(PROJECT, page));
  const examples = text.split("```js\n").slice(1).map((part) => part.split("```")[0]);
  return examples.flatMap((source) => {
    const file = /^\/\/ (\S+\.test\.js)/.exec(source)?.[1];
    return file === undefined ? [] : [[file, source]];
  });
}

/** Runs a command in a folder, as a user with a home of its own. */
function asUser(home: string, folder: string, command: string) {
  const env = {
    HOME: home,
    XDG_CACHE_HOME: joinPath(home, ".cache"),
    KAFKAJS_NO_PARTITIONER_WARNING: "1",
  };
  return { command: ["sh", "-c", `cd "$0" && ${command}`, folder], options: { env } };
}

export async function packages(report: Report): Promise<void> {
  const home = await emptyFolder(dataFolder("packages-home"));
  const project = await emptyFolder(dataFolder("packages-project"));
  const oneFile = joinPath(home, "takhin");
  const install = (what: string) => {
    const { command, options } = asUser(home, project, `npm install --no-audit --no-fund ${what}`);
    return mustDownload(command, options);
  };
  const runIn = async (folder: string, what: string) => {
    const { command, options } = asUser(home, folder, what);
    return new TextDecoder().decode(await mustRun(command, options));
  };
  const systemTests = (program: string) => () => {
    const files = report.some(SYSTEM_TESTS, 2).map((name) => `tests/${name}_test.ts`);
    return runIn(PROJECT, `TEST_PROGRAM='${program}' deno task test ${files.join(" ")}`).then((
      output,
    ) => /(\d+ passed)/.exec(output)?.[1]);
  };
  await report.checkInOrder({
    "the package is installed from a git URL": async () => {
      await Deno.writeTextFile(joinPath(project, "package.json"), '{"type":"module"}');
      await install(`kafkajs@2 'git+file://${PROJECT}'`);
    },
    "npx runs it": async () => (await runIn(project, "npx takhin version")).trim(),
    "tests in Node have a broker or a cluster of their own, as the documentation shows":
      async () => {
        for (const [file, source] of await testsOf("docs/start/testing.md")) {
          await Deno.writeTextFile(joinPath(project, file), source);
        }
        await runIn(project, "node --test");
      },
    "the whole-system tests pass with the package": systemTests(
      joinPath(project, "node_modules/.bin/takhin"),
    ),
    "one file is made": async () => {
      const output = await runIn(PROJECT, `deno task bundle --output '${oneFile}'`);
      return output.trim();
    },
    "the whole-system tests pass with the one file": systemTests(oneFile),
  });
}
