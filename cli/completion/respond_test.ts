import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { COMMANDS } from "../mod.ts";
import { lines, run, runWith } from "../testing/run.ts";

/** Completes the last word of a line. Returns the kind of completion and the candidates. */
async function complete(line: string, environment = {}): Promise<string[]> {
  const { out } = await runWith({ environment }, "__complete", "words", ...line.split(" "));
  return lines(out).map((each) => each.split("\t")[0]);
}

Deno.test("completion: offers every command and every option", async () => {
  for (const { name, options } of COMMANDS) {
    assert((await complete(name)).includes(name.split(" ").at(-1)!), name);
    const expected = [...Object.keys(options), "help"].map((option) => `--${option}`);
    assertEquals(await complete(`${name} --`), ["words", ...expected]);
  }
});

Deno.test("completion: the placeholder or the choices determine a value's candidates", async () => {
  const cases: [line: string, expected: string[]][] = [
    ["topic de", ["words", "describe", "delete"]],
    ["nonsense ", ["words"]],
    ["completion ", ["words", "bash", "zsh", "fish"]],
    ["completion bash ", ["words"]],
    ["topic create ", ["words"]],
    ["topic list -b ", ["words"]],
    ["profile create p --sasl-mechanism P", ["words", "PLAIN"]],
    ["profile create p --sasl-mechanism=P", ["words", "--sasl-mechanism=PLAIN"]],
    ["produce t -z s", ["words", "snappy"]],
    ["group list --state Empty,St", ["words", "Empty,Stable"]],
    ["broker alter 1 -c log.retention.m", ["words", "log.retention.ms="]],
    ["topic list --command-config ", ["files"]],
    ["topic list --command-config=a", ["files"]],
    ["import -b a:1 orders ", ["files"]],
    ["dump-log a.log --check ", ["files"]],
    ["start -d ", ["directories"]],
    ["log repair ", ["directories"]],
  ];
  for (const [line, expected] of cases) assertEquals(await complete(line), expected, line);
});

Deno.test("completion: offers profile names", async () => {
  await using home = await TemporaryDirectory.create();
  const environment = { XDG_CONFIG_HOME: home.path };
  await runWith({ environment }, "profile", "create", "prod", "-b", "a:1");
  for (const line of ["profile use ", "profile show p", "topic list --profile "]) {
    assertEquals(await complete(line, environment), ["words", "prod"], line);
  }
});

Deno.test("completion: a broker that never responds yields no names", async () => {
  using hung = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const environment = { TAKHIN_BOOTSTRAP_SERVERS: `127.0.0.1:${hung.addr.port}` };
  // The request's own timeout would end in an error, which prints not even the first line.
  assertEquals(await complete("topic describe ", environment), ["words"]);
});

Deno.test("completion: an unsupported shell is a usage error", async () => {
  const { code, err } = await run("completion", "tcsh");
  assertEquals([code, err], [2, "takhin: unsupported shell tcsh; expected bash, zsh or fish\n"]);
});
