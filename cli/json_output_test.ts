import { assertEquals } from "../lib/testing/assert.ts";
import { TemporaryDirectory } from "../tests/support/temporary_directory.ts";
import { TestBroker } from "../tests/support/test_broker.ts";
import { COMMANDS } from "./mod.ts";
import { lines, run } from "./testing/run.ts";

/** The commands that need no `--json`, with the reason. */
const WITHOUT_JSON: Readonly<Record<string, string>> = {
  "start": "It runs until it is stopped, and prints only its log.",
  "dump-log": "It prints the format of Kafka's DumpLogSegments, which existing scripts parse.",
  "completion": "It prints a shell script.",
};

Deno.test("--json: every command has the option, except those that are exempt", () => {
  const lacking = COMMANDS.filter(({ options }) => !("json" in options)).map(({ name }) => name);
  assertEquals(lacking.sort(), Object.keys(WITHOUT_JSON).sort());
});

/** A command line, some fields of the only object that it prints, and its exit code if that is not 0. */
type Case = readonly [command: string, fields: object, code?: number];

async function check(cases: readonly Case[], ...shared: string[]): Promise<void> {
  for (const [command, fields, expectedCode = 0] of cases) {
    const flag = command.startsWith("produce") ? "--json-result" : "--json";
    const { code, out, err } = await run(...command.split(" "), flag, ...shared);
    const printed = lines(out).map((line) => JSON.parse(line));
    assertEquals([code, printed.length], [expectedCode, 1], `${command}: ${err}`);
    assertEquals(printed[0], { ...printed[0], ...fields }, command);
  }
}

const ACL = {
  principal: "User:u",
  permission: "allow",
  operation: "read",
  resource: "Topic",
  name: "t",
  host: "*",
};

const LONG_MAX = "9223372036854775807";

Deno.test("--json: commands that change something print only their result, as JSON", async () => {
  await using node = await TestBroker.start({
    "offsets.topic.num.partitions": "1",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
  });
  await using directory = await TemporaryDirectory.create();
  const { path } = directory;
  await Deno.writeTextFile(`${path}/lines`, "a\nb\n");
  await Deno.writeTextFile(`${path}/int.avsc`, '"int"');
  await Deno.writeTextFile(`${path}/string.avsc`, '"string"');
  await check(
    [
      ["topic create t -p 1 -c retention.ms=3d", {
        created: true,
        configs: { "retention.ms": "259200000" },
      }],
      ["topic create t --if-not-exists", { name: "t", created: false }],
      [`topic alter t -c flush.ms=${LONG_MAX}`, { configs: { "flush.ms": LONG_MAX } }],
      [`produce t -f ${path}/lines`, { written: 2, error: null }],
      [`export t -o ${path}/t.jsonl`, { records: 2, format: "jsonl" }],
      [`import t ${path}/t.jsonl --dry-run`, { dryRun: true, records: 2, written: 0 }],
      [`import t ${path}/t.jsonl`, { dryRun: false, written: 2 }],
      ["group alter g -c share.record.lock.duration.ms=20s", {
        configs: { "share.record.lock.duration.ms": "20000" },
      }],
      ["group reset-offsets g -t t --to-time +1h", { oldOffset: null, newOffset: 4, dryRun: true }],
      ["group reset-offsets g -t t --to-time -1h --execute", { newOffset: 0, dryRun: false }],
      ["mirror status", { source: null, topics: [] }],
      ["group list", { group: "g", lag: 4 }],
      ["group delete-offsets g -t t", { offset: 0, dryRun: true }],
      ["group delete g", { group: "g", deleted: true }],
      [`schema register s ${path}/int.avsc`, { subject: "s", version: 1, id: 1 }],
      [`schema check s ${path}/string.avsc`, { isCompatible: false }, 1],
      ["schema delete s", { deletedVersions: [1], permanent: false }],
      [`user add u --password-file ${path}/lines`, {
        name: "u",
        passwordSet: true,
        connectors: [],
      }],
      ["user remove u", { name: "u", removed: true }],
      ["acl add u read --topic t", { added: [ACL] }],
      ["acl remove u read --topic t", { removed: [ACL] }],
      ["api-key create k --role view --expires 12h", { name: "k", role: "view" }],
      ["api-key revoke k", { name: "k", revoked: true }],
      [`snapshot create --topics t --to ${path}/snapshot --log-dirs ${node.directory}`, {
        directory: `${path}/snapshot`,
      }],
      ["topic delete t", { name: "t", deleted: true }],
    ],
    "-b",
    `127.0.0.1:${node.port}`,
  );
  await check([
    ["version", { deno: Deno.version.deno }],
    ["config check --set num.partitions=2", { isValid: true }],
    [`snapshot verify ${path}/snapshot`, { isValid: true, problems: [] }],
    [`snapshot restore ${path}/snapshot --to ${path}/data`, { nodeId: 1, warnings: [] }],
    [`log repair ${path}/data/t-0`, { validBatches: 2, corruptRegions: [] }],
  ]);
  await Deno.writeTextFile(`${path}/snapshot/t-0/${"0".repeat(20)}.log`, "corrupt", {
    append: true,
  });
  await check([
    [`snapshot verify ${path}/snapshot`, { isValid: false }, 1],
    [`log repair ${path}/snapshot/t-0`, { repaired: false }, 1],
    [`log repair ${path}/snapshot/t-0 --apply`, { repaired: true }],
  ]);
});
