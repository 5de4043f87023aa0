/** A migration that a release started (`record_mirror.ts`) continues without another `mirror start`. */
import { isDeepStrictEqual } from "node:util";
import { readMirrorSettings } from "../../../../client/mirror/state.ts";
import { TransactionalProducer } from "../../../../client/producer/transactional_producer.ts";
import { assertEquals, assertRejects } from "../../../../lib/testing/assert.ts";
import { eventually } from "../../../../lib/testing/wait.ts";
import { TemporaryDirectory } from "../../../support/temporary_directory.ts";
import { unpackFiles } from "../recorded_files.ts";
import { redirectSourceAddress, Site, SOURCE_ADDRESS } from "./sites.ts";

const RELEASES = ["a9bd99b", "bfe3d68", "70da33e", "e2230da"];

const RUNNING_STATES = {
  audit: "promoted",
  "dlq.workers": "mirroring",
  invoices: "sealed",
  jobs: "mirroring",
  legacy: "failed",
  orders: "mirroring",
  payments: "mirroring",
  prices: "mirroring",
  returns: "rolled-back",
};

const CUT_OVER_STATES = {
  ...Object.fromEntries(Object.keys(RUNNING_STATES).map((topic) => [topic, "promoted"])),
  returns: "rolled-back",
};

/** The release copied this ACL, and both tests revoke it. */
const INTERN_READ = "allow User:intern read Topic prices";

/** The other ACLs of the destination. Only that of `operator` was created there. */
const LASTING_ACLS = [
  "allow User:billing read Group billing",
  "allow User:billing read Topic orders",
  "allow User:mirror describe Group *",
  "allow User:mirror describe-configs Topic *",
  "allow User:mirror read Topic *",
  "allow User:operator read Topic local",
  "allow User:shop write Topic pay...",
  "allow User:shop write TransactionalId pay...",
  "deny User:intern read Topic payments",
];

/** Waits until `read` returns the expected value. A timeout reports the last value. */
function assertBecomes<T>(read: () => Promise<T>, expected: T): Promise<true> {
  return eventually(JSON.stringify(expected), async (observe) => {
    const actual = await read();
    observe(JSON.stringify(actual));
    return isDeepStrictEqual(actual, expected) || undefined;
  });
}

async function assertSettings({ client }: Site): Promise<void> {
  const { source, include, exclude, copiesAcls, throttleBytesPerSecond } =
    (await readMirrorSettings(client))!;
  assertEquals(
    [source, include, exclude, copiesAcls, throttleBytesPerSecond],
    [SOURCE_ADDRESS, null, "scratch", true, 50_000_000],
  );
}

/** Checks the topics and groups that the mirror must not change. */
async function assertLocalState(destination: Site): Promise<void> {
  assertEquals(await destination.read("local"), "0:0:a");
  assertEquals(await destination.read("audit"), "0:0:a 0:1:b 0:2:local");
  assertEquals(await destination.read("returns"), "0:0:a 0:1:b 0:2:local");
  assertEquals(await destination.read("legacy"), "0:0:a 0:1:b");
  assertEquals(await destination.offsets("auditors"), "audit-0:2");
  assertEquals(await destination.offsets("trial"), "prices-0:1");
}

async function assertStoredCopy(destination: Site): Promise<void> {
  await assertSettings(destination);
  assertEquals(await destination.states(), RUNNING_STATES);
  assertEquals(await destination.read("orders"), "0:0:a 0:1:b 1:0:x");
  assertEquals(await destination.read("payments"), "0:0:committed");
  assertEquals(await destination.offsets("billing"), "orders-0:1 orders-1:1");
  assertEquals(await destination.acls(), [...LASTING_ACLS, INTERN_READ].sort());
  await assertLocalState(destination);
  for (const topic of ["orders", "invoices", "legacy", "returns"]) {
    await assertRejects(() => destination.write(topic, ["rejected"]), Error, "mirror");
  }
}

async function changeSource(source: Site): Promise<void> {
  // The new producer aborts the transaction that was open during the upgrade.
  const producer = await TransactionalProducer.create(source.client, {
    transactionalId: "payments",
  });
  await producer.send([{ topic: "payments", partition: 0, asciiValue: "new", timestamp: 1_000 }]);
  await producer.commit();
  await source.takhin("topic create refunds");
  await source.write("refunds", ["new"]);
  await source.takhin("topic alter prices --partitions 2 -c max.message.bytes=600000");
  await source.write("prices", ["new"], 1);
  await source.takhin("acl remove intern read --topic prices");
  await source.takhin("acl add billing read --topic refunds");
}

const CHANGED_ACLS = [...LASTING_ACLS, "allow User:billing read Topic refunds"].sort();

async function assertCopyResumes(source: Site, destination: Site): Promise<void> {
  await assertBecomes(() => destination.states(), { ...RUNNING_STATES, refunds: "mirroring" });
  await assertBecomes(() => destination.read("orders"), "0:0:a 0:1:b 0:2:backlog 1:0:x");
  await assertBecomes(() => destination.read("payments"), "0:0:committed 0:6:new");
  await assertBecomes(() => destination.read("prices"), "0:0:a 0:1:b 1:0:new");
  await assertBecomes(() => destination.read("refunds"), "0:0:new");
  await assertBecomes(() => destination.offsets("billing"), "orders-0:2 orders-1:1");
  await assertBecomes(() => destination.acls(), CHANGED_ACLS);
  await assertBecomes(
    async () => /600000/.test(await destination.takhin("topic describe prices")),
    true,
  );
  await source.write("orders", ["new"], 1);
  await assertBecomes(() => destination.read("orders"), "0:0:a 0:1:b 0:2:backlog 1:0:x 1:1:new");
  await destination.mirror("verify --topics orders,payments,prices,jobs,refunds");
}

async function assertCutoverSucceeds(source: Site, destination: Site): Promise<void> {
  await assertRejects(
    () => destination.takhin("acl remove billing read --topic orders"),
    Error,
    "source",
  );
  await source.write("invoices", ["new"]);
  await source.commit("billing", "orders", 3, 2);
  await destination.takhin("mirror promote --topics legacy --force");
  await destination.mirror("promote --all-topics");
  assertEquals(await destination.states(), { ...CUT_OVER_STATES, refunds: "promoted" });
  await destination.write("orders", ["local"]);
  assertEquals(await destination.read("orders"), "0:0:a 0:1:b 0:2:backlog 0:3:local 1:0:x 1:1:new");
  assertEquals(await destination.read("invoices"), "0:0:a 0:1:b 0:2:new");
  assertEquals(await destination.offsets("billing"), "orders-0:3 orders-1:2");
  // A share group resumes at its start offset, which can precede its last finished job.
  assertEquals((await destination.workUntil(3)).filter((job) => job !== 2), [3]);
  assertEquals(await destination.acls(), CHANGED_ACLS);
  await assertLocalState(destination);
}

async function assertCutoverLasts(source: Site, destination: Site): Promise<void> {
  await destination.write("orders", ["new"]);
  // Each report takes a check of the source, during which the mirror's first copy also ends.
  const reasonOf = async (topic: string) =>
    (await destination.status()).topics.find(({ name }) => name === topic)?.reason ?? "";
  await assertBecomes(async () => /1 record written after/.test(await reasonOf("prices")), true);
  await source.write("prices", ["stray"]);
  await assertBecomes(async () => /2 records written after/.test(await reasonOf("prices")), true);

  await assertSettings(destination);
  assertEquals(await destination.states(), CUT_OVER_STATES);
  assertEquals(await destination.read("prices"), "0:0:a 0:1:b");
  assertEquals(await destination.offsets("billing"), "orders-0:4 orders-1:1");
  assertEquals(await destination.acls(), LASTING_ACLS);
  await assertLocalState(destination);
}

async function assertLaterTopicsAreIgnored(destination: Site): Promise<void> {
  await destination.takhin("topic delete invoices --yes");
  await assertBecomes(async () => (await destination.status()).ignoredTopics, [
    "invoices",
    "later",
  ]);
  await destination.takhin("mirror status --wait");
  assertEquals((await destination.status()).problems, []);
}

/** The source still has the revoked ACLs, and has added a DENY and removed an ALLOW of promoted topics. */
async function assertNextTeamMoves(source: Site, destination: Site): Promise<void> {
  await destination.takhin("acl remove billing read --group billing");
  await source.takhin("acl add next read --topic later");
  await destination.mirror(`start --source ${SOURCE_ADDRESS} --include later`);
  const expected = [...LASTING_ACLS.slice(1), "allow User:next read Topic later"];
  assertEquals(await destination.acls(), expected.sort());
  const revoke = () => destination.takhin("acl remove next read --topic later");
  await assertRejects(revoke, Error, "takhin acl add");
  await destination.mirror("promote --topics later");
  await revoke();
}

async function assertRollbackSucceeds(source: Site, destination: Site): Promise<void> {
  await destination.mirror("rollback --topics orders --execute", "admin");
  assertEquals(await source.read("orders"), "0:0:a 0:1:b 0:2:backlog 0:3:local 0:4:new 1:0:x");
  assertEquals(await source.offsets("billing"), "orders-0:4 orders-1:1");
}

async function assertStops(destination: Site): Promise<void> {
  await destination.takhin("mirror stop");
  await assertBecomes(async () => (await destination.status()).source, null);
}

for (const release of RELEASES) {
  Deno.test(`release ${release}: its running mirror resumes and cuts over`, async (test) => {
    using _ = redirectSourceAddress();
    await using directory = await TemporaryDirectory.create();
    await unpackFiles(`${release}/mirror_running.json.gz`, directory);
    await test.step("the stored copy is intact while the source is down", async () => {
      await using destination = await Site.startDestination(directory);
      await assertStoredCopy(destination);
    });
    await using source = await Site.startSource(directory);
    await changeSource(source);
    await using destination = await Site.startDestination(directory);
    await test.step("the source's changes are copied", () =>
      assertCopyResumes(source, destination));
    await test.step("the topics are promoted", () => assertCutoverSucceeds(source, destination));
    await test.step("the mirror stops", () => assertStops(destination));
  });

  Deno.test(`release ${release}: its cutover lasts, and can be rolled back`, async (test) => {
    using _ = redirectSourceAddress();
    await using directory = await TemporaryDirectory.create();
    await unpackFiles(`${release}/mirror_cut_over.json.gz`, directory);
    await using source = await Site.startSource(directory);
    await source.takhin("topic create later");
    await using destination = await Site.startDestination(directory);
    await test.step("nothing is copied", () => assertCutoverLasts(source, destination));
    await test.step("later topics are reported", () => assertLaterTopicsAreIgnored(destination));
    await test.step("the next team moves", () => assertNextTeamMoves(source, destination));
    await test.step("a topic is rolled back", () => assertRollbackSucceeds(source, destination));
    await test.step("the mirror stops", () => assertStops(destination));
  });
}
