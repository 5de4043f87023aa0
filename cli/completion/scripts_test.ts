/** Types into real shells on a pseudo-terminal, and checks the arguments that the completed lines pass. */
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { assertEquals } from "../../lib/testing/assert.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { ListGroups } from "../../protocol/messages/16_list_groups.ts";
import { FakeBroker } from "../../peers/testing/fake_broker.ts";
import { spawn } from "../../tests/support/processes/spawn.ts";
import { takhinCommand } from "../../tests/support/processes/takhin.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { run } from "../testing/run.ts";

const PATH = Deno.env.get("PATH") ?? "";

const SHELLS: Readonly<Record<string, { start: string; load: string }>> = {
  bash: { start: "bash --norc -i", load: 'eval "$(takhin completion bash)"' },
  zsh: {
    start: "zsh -f -i",
    load: 'autoload -Uz compinit; compinit -u -D; eval "$(takhin completion zsh)"',
  },
  fish: { start: "fish --no-config -i", load: "takhin completion fish | source" },
};

const HOSTILE = 'a:b $(touch injected) `touch injected`;\'"\\*!x&订单"';

/** A control character would let a name type a second command. */
const GROUPS = [HOSTILE, "a\ntouch injected"];

function cases(address: string): [typed: string, args: string[]][] {
  const describe = ["group", "describe"];
  return [
    [`consu\t-b ${address} ord\t`, ["consume", "-b", address, "orders"]],
    ["group describe a\t", [...describe, HOSTILE]],
    ['group describe "a:b \t', [...describe, HOSTILE]],
    ["group describe 'a\t", [...describe, HOSTILE]],
    ["broker alter --config=log.retention.m\t3d", [
      "broker",
      "alter",
      "--config=log.retention.ms=3d",
    ]],
    ["start --config=my\t", ["start", "--config=my file.log"]],
    ["dump-log my\t", ["dump-log", "my file.log"]],
  ];
}

/** A `takhin` that completes like the real one, and otherwise only records its arguments. */
async function writeRecorder(directory: TemporaryDirectory, shell: string): Promise<void> {
  const program = takhinCommand().map((word) => `'${word}'`).join(" ");
  await Deno.writeTextFile(directory.join("script.txt"), (await run("completion", shell)).out);
  const text = `#!/bin/sh
case $1 in
  __complete) HOME='${Deno.env.get("HOME")}' exec ${program} "$@" ;;
  completion) cat script.txt ;;
  *) { printf '%s\\t' "$@"; echo; } >> calls.txt ;;
esac
`;
  await Deno.writeTextFile(directory.join("takhin"), text, { mode: 0o755 });
}

function skipReason(shell: string): string | null {
  if (Deno.build.os !== "linux") return "it needs the `script` command of util-linux";
  const missing = [shell, "script"].find((program) =>
    !PATH.split(delimiter).some((path) => existsSync(join(path, program)))
  );
  return missing === undefined ? null : `${missing} is not installed`;
}

for (const [shell, { start, load }] of Object.entries(SHELLS)) {
  const reason = skipReason(shell);
  const name = `completion in ${shell}: inserts commands, files and live names as literal text`;
  Deno.test(
    name + (reason ? ` (skipped: ${reason})` : ""),
    { ignore: reason !== null },
    async () => {
      await using broker = FakeBroker.listen();
      const brokers = [{ nodeId: 1, host: "127.0.0.1", port: broker.port }];
      broker.on(Metadata, () => ({ brokers, topics: [{ name: "orders" }] }))
        .on(ListGroups, () => ({ groups: GROUPS.map((groupId) => ({ groupId })) }));
      const address = `127.0.0.1:${broker.port}`;
      await using directory = await TemporaryDirectory.create();
      await writeRecorder(directory, shell);
      await Deno.writeTextFile(directory.join("my file.log"), "");
      const terminal = spawn(["script", "-qc", start, "/dev/null"], {
        cwd: directory.path,
        env: {
          PATH: directory.path + delimiter + PATH,
          ...{
            HOME: directory.path,
            XDG_CONFIG_HOME: directory.path,
            XDG_DATA_HOME: directory.path,
          },
          ...{ TERM: "xterm", LC_ALL: "C.UTF-8", TAKHIN_BOOTSTRAP_SERVERS: address },
        },
        stdin: "piped",
        stdout: "piped",
      });
      const input = terminal.stdin.getWriter();
      const typed = [load, ...cases(address).map(([line]) => `takhin ${line}`), "exit", ""];
      await input.write(new TextEncoder().encode(typed.join("\n")));
      const screen = new TextDecoder().decode((await terminal.output()).stdout);
      await input.close();
      const calls = (await Deno.readTextFile(directory.join("calls.txt"))).split("\t\n").slice(
        0,
        -1,
      );
      const expected = cases(address).map(([, args]) => args);
      assertEquals(calls.map((call) => call.split("\t")), expected, JSON.stringify(screen));
      assertEquals(existsSync(directory.join("injected")), false);
    },
  );
}
