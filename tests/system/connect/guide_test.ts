/** Runs the commands of docs/connect/README.md with a shell and real processes, replacing only addresses. */
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { FAST_START } from "../../support/connect/connect_node.ts";
import { POSTGRES_PROGRAMS, PostgresServer, postgresTest } from "../../support/connect/postgres.ts";
import { GuideReader } from "../../support/guides/security_guide.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";

const GUIDE = new URL("../../../docs/connect/README.md", import.meta.url);

/** Returns the commands of each numbered step, and the output that it shows. */
async function guideSteps(): Promise<{ commands: string; output: string }[]> {
  const sections = (await Deno.readTextFile(GUIDE)).split(/^## /m);
  return sections.filter((section) => /^\d\. /.test(section)).map((section) => ({
    commands: /```sh\n([^`]*)```/.exec(section)![1],
    output: /```text\n([^`]*)```/.exec(section)?.[1] ?? "",
  }));
}

/** Whether the lines start with the expected ones, in which `...` matches anything. */
function shows(lines: readonly string[], expected: string): boolean {
  return expected.trimEnd().split("\n").every((line, i) => {
    const pattern = line.split("...").map(RegExp.escape).join(".*");
    return new RegExp(`^${pattern} *$`).test(lines[i]);
  });
}

postgresTest("Connect guide: a table's changes reach a topic and another database", async () => {
  await using database = await PostgresServer.start();
  await using reader = await GuideReader.create();
  await using node = await NodeProcess.start({
    dataDirectory: reader.directory.join("data"),
    cwd: reader.directory.path,
    settings: { ...FAST_START, "takhin.http.address": "127.0.0.1:0" },
  });
  const { origin } = new URL((await node.logged("takhin is ready")).http as string);
  const environment = `
    export XDG_CONFIG_HOME="$PWD"
    export PGHOST=${database.host} PGPORT=${database.port}
    export PGUSER=${database.user} PGPASSWORD=${database.password}
    unset TAKHIN_PROFILE TAKHIN_BOOTSTRAP_SERVERS
    psql() { "${POSTGRES_PROGRAMS}/psql" --no-psqlrc --set ON_ERROR_STOP=1 "$@"; }
  `;
  const follow = (commands: string) =>
    reader.shell(environment + commands.replaceAll("5432", String(database.port)));
  await follow(`takhin profile create guide -b ${node.address} --http ${origin}`);
  await follow("takhin profile use guide");

  const [prepare, source, read, sink, verify, cleanUp, ...others] = await guideSteps();
  assertEquals(others, []);
  await follow(prepare.commands);
  assertStringIncludes(await follow(source.commands), "Connector orders-source is RUNNING.");
  const events = await follow(read.commands);
  assert(shows(events.trimEnd().split("\n").slice(-3), read.output), events);
  await follow(sink.commands);
  const [query, list] = verify.commands.trimEnd().split("\n");
  // The query fails until the sink has created the table.
  const isCopied = async () => shows((await follow(`${query} || true`)).split("\n"), verify.output);
  await waitUntil(isCopied, "the rows that the guide shows", { intervalMs: 100 });
  assertEquals((await follow(list)).match(/^orders-\w+ +\w+ +RUNNING +1 RUNNING /gm)?.length, 2);
  await follow(cleanUp.commands);
  assertEquals(await follow("psql -Atc 'SELECT count(*) FROM pg_replication_slots'"), "0\n");
  assertEquals(await node.stop(), 0);
});
