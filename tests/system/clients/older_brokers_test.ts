/** Runs the clients against a broker that advertises only the API versions of an older Kafka release. */
import { COMMAND_TABLE } from "../../../cli/command_table.ts";
import { run } from "../../../cli/testing/run.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { JoinGroup } from "../../../protocol/messages/11_join_group.ts";
import { DescribeGroups } from "../../../protocol/messages/15_describe_groups.ts";
import {
  checkCommand,
  COMMAND_CASES,
  writeCommandInputs,
} from "../../support/client/client_commands.ts";
import { KafkaProxy } from "../../support/kafka_proxy.ts";
import { APPLICATION_CONFIGS } from "../../support/streams/application_fixture.ts";
import { countAcrossRestart } from "../../support/streams/restart_case.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { TestBroker } from "../../support/test_broker.ts";

/** The highest version of each API, in the order of the API keys. A dash is an API that brokers lack or disable. */
const RELEASES: Readonly<Record<string, string>> = {
  "2.8": "9 12 6 11 5 3 7 3 8 7 3 7 4 4 5 5 4 1 3 7 6 2 4 4 3 3 3 1 3 2 2 2 4 2 2 2 2 3 2 2 " +
    "2 2 2 2 1 0 0 0 1 1 0 0 - - - - 0 0 - - 0 0",
  "3.9": "11 17 9 12 - - - - 9 9 6 9 4 5 5 5 5 1 4 7 6 2 5 4 5 4 4 1 4 3 3 3 4 2 2 4 2 3 3 2 " +
    "2 3 2 2 1 0 0 0 1 1 0 0 - - - 2 - 1 - - 1 0 - - 0 0 1 - - 0 - 0 0 - 0 0 - - - - 0 0",
};

function versionsOf(release: string): number[] {
  return RELEASES[release].split(" ").map((each) => each === "-" ? -1 : Number(each));
}

/** These need a Takhin node or another registry, or only save the address. */
const NOT_FOR_KAFKA = /^(api-key|snapshot|debug|profile|mirror) |^schema import$/;

Deno.test("older brokers: every command that connects to a broker has a case", async () => {
  const missing: string[] = [];
  for (const { name, load } of COMMAND_TABLE) {
    if (
      NOT_FOR_KAFKA.test(name) || COMMAND_CASES.some(([line]) => `${line} `.startsWith(`${name} `))
    ) continue;
    if ("bootstrap-server" in (await load()).options) missing.push(name);
  }
  assertEquals(missing, []);
});

for (const release of Object.keys(RELEASES)) {
  Deno.test(`older brokers: commands and streams work with the API versions of Kafka ${release}`, async (t) => {
    await using directory = await TemporaryDirectory.create();
    await using node = await TestBroker.start({
      ...APPLICATION_CONFIGS,
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:ANONYMOUS",
    });
    await using proxy = new KafkaProxy(
      node.port,
      versionsOf(release),
    );
    const target = { bootstrap: `127.0.0.1:${proxy.port}`, release, directory: directory.path };
    await writeCommandInputs(target);
    for (const each of COMMAND_CASES) await t.step(each[0], () => checkCommand(run, target, each));
    await t.step("streams", () => countAcrossRestart(target.bootstrap));
  });
}

Deno.test("older brokers: consume --group waits until its first join has created the group", async () => {
  await using node = await TestBroker.start(APPLICATION_CONFIGS);
  await using proxy = new KafkaProxy(node.port, versionsOf("3.9"));
  const server = ["--bootstrap-server", `127.0.0.1:${proxy.port}`];
  await run("topic", "create", "orders", ...server);
  const allowJoins = proxy.intercept("", JoinGroup, () => "disconnect");
  const described = proxy.once("", DescribeGroups, allowJoins);
  const { code, err } = await run("consume", "orders", "--group", "billing", ...server);
  assertEquals(code, 0, err);
  await described;
});
