/** Runs the commands of examples/streams/README.md with a shell, and compares their output with the page's. */
import { fileURLToPath } from "node:url";
import { dirname } from "node:path";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { FAST_START } from "../../support/connect/connect_node.ts";
import {
  installPostgres,
  POSTGRES_PROGRAMS,
  postgresTest,
} from "../../support/connect/postgres.ts";
import { GuideReader } from "../../support/guides/security_guide.ts";
import { spawn } from "../../support/processes/spawn.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { TestBroker } from "../../support/test_broker.ts";

const ROOT = new URL("../../../", import.meta.url);

/** Returns the shell scripts under a heading, and the output that it shows last. */
async function example(heading: string): Promise<{ scripts: string[]; output: string }> {
  const page = await Deno.readTextFile(new URL("examples/streams/README.md", ROOT));
  const section = page.split(/^## /m).find((each) => each.startsWith(`${heading}\n`))!;
  const blocks = (language: string) =>
    Array.from(section.matchAll(new RegExp(`\`\`\`${language}\n([^\`]*)`, "g")), ([, t]) => t);
  return { scripts: blocks("sh"), output: blocks("text").at(-1)! };
}

/** Exports the variables, and changes to the root of the clone. */
function prelude(variables: Readonly<Record<string, string>>): string {
  const assignments = Object.entries(variables).map(([name, value]) => `${name}="${value}"`);
  return `
    export XDG_CONFIG_HOME="$PWD" PATH="${dirname(Deno.execPath())}:$PATH"
    export ${assignments.join(" ")}
    cd "${fileURLToPath(ROOT)}"
  `;
}

for (const heading of ["Word count", "Shop"]) {
  Deno.test(`streams example "${heading}": writes the output that its page shows, and stops on SIGTERM`, async () => {
    await using node = await TestBroker.start(FAST_START);
    await using reader = await GuideReader.create();
    const { scripts: [start, verify], output } = await example(heading);
    const environment = prelude({ TAKHIN_BOOTSTRAP_SERVERS: node.broker.bootstrapServers });
    const [setup, run] = start.split(/^(?=deno run)/m);
    await reader.shell(environment + setup);
    await using app = spawn(["sh", "-ec", `${environment} exec ${run}`], {
      cwd: reader.directory.path,
    });
    const stderr = app.stderr.text();
    const failed = app.status.then(() => stderr);
    const stdout = app.stdout.pipeThrough(new TextDecoderStream()).getReader();
    assertStringIncludes((await stdout.read()).value ?? await failed, "Press Ctrl-C to stop.");
    assertEquals(await Promise.race([reader.shell(environment + verify), failed]), output);
    app.kill("SIGTERM");
    assertEquals((await app.status).code, 0, await stderr);
    await stdout.cancel();
  });
}

postgresTest(
  "streams example CDC: prints both tables, and cleans up",
  async () => {
    await installPostgres();
    await using reader = await GuideReader.create();
    await using temporary = await TemporaryDirectory.create();
    // If root runs the test, the server runs as another user.
    await Deno.chmod(temporary.path, 0o755);
    const { scripts: [command], output } = await example("Change data capture");
    const variables = { PATH: `${POSTGRES_PROGRAMS}:$PATH`, TMPDIR: temporary.path };
    const printed = await reader.shell(prelude(variables) + command);
    assertEquals(printed.replace(/ +$/gm, ""), output);
    assertEquals(await Array.fromAsync(Deno.readDir(temporary.path)), []);
  },
);
