/** Runs a staged migration, and records the data directories of both clusters at two points. */
import { changeMirrorTopics, readMirrorTopics } from "../../../../client/mirror/state.ts";
import { TransactionalProducer } from "../../../../client/producer/transactional_producer.ts";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { until } from "../../../../lib/testing/wait.ts";
import { Consumer } from "../../../../sdk/client/mod.ts";
import { readPartition } from "../../../support/records.ts";
import { TemporaryDirectory } from "../../../support/temporary_directory.ts";
import { packFiles, type RecordedFiles } from "../recorded_files.ts";
import { redirectSourceAddress, Site, SOURCE_ADDRESS, type SourceUser } from "./sites.ts";

/** With the default, a compacted topic would become unverified one day after the recording. */
const COMPACTED = `-c cleanup.policy=compact -c delete.retention.ms=${10 ** 13}`;

const SOURCE_SETUP = [
  "topic create orders --partitions 2 -c max.message.bytes=500000",
  `topic create prices ${COMPACTED}`,
  ...["payments", "audit", "returns", "invoices", "legacy", "scratch"]
    .map((topic) => `topic create ${topic}`),
  "acl add mirror read,describe-configs --topic *",
  "acl add mirror describe --group * --cluster",
  "acl add billing read --topic orders --group billing",
  "acl add shop write --topic pay --transactional-id pay --prefix",
  "acl add intern read --topic prices",
  "acl add intern read --topic payments --deny",
];

async function addUser(source: Site, directory: TemporaryDirectory, user: SourceUser) {
  const passwordFile = directory.join("password");
  await Deno.writeTextFile(passwordFile, `${user}-secret\n`);
  await source.takhin(`user add ${user} --password-file`, passwordFile);
  await Deno.remove(passwordFile);
  await Deno.writeTextFile(
    directory.join(`${user}.properties`),
    "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n" +
      "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required " +
      `username="${user}" password="${user}-secret";\n`,
  );
}

/** Reads a topic as a member of the group until it has received `last`, and commits. */
async function consume(site: Site, group: string, topic: string, last: string): Promise<void> {
  const options = { bootstrapServers: site.address, topics: [topic], group };
  await using consumer = new Consumer({ ...options, from: "earliest", autoCommit: false });
  for await (const record of consumer) {
    if (record.value === last) return await consumer.commit(record);
  }
}

async function addJob(site: Site, job: number): Promise<void> {
  const queue = site.openQueue();
  await queue.setup({ partitions: 1 });
  await queue.add(job);
  await queue.close();
}

/** Leaves a committed, an aborted and an open transaction. */
async function writePayments({ client }: Site): Promise<void> {
  const producer = await TransactionalProducer.create(client, { transactionalId: "payments" });
  const send = (asciiValue: string) =>
    producer.send([{ topic: "payments", partition: 0, asciiValue, timestamp: 1_000 }]);
  await send("committed");
  await producer.commit();
  await send("aborted");
  await producer.abort();
  await send("open");
}

async function fillSource(source: Site, directory: TemporaryDirectory): Promise<void> {
  await addUser(source, directory, "mirror");
  await addUser(source, directory, "admin");
  for (const command of SOURCE_SETUP) await source.takhin(command);
  for (const topic of ["orders", "prices", "audit", "returns", "invoices", "legacy", "scratch"]) {
    await source.write(topic, ["a", "b"]);
  }
  await source.write("orders", ["x"], 1);
  await source.commit("billing", "orders", 1, 1);
  await consume(source, "auditors", "audit", "a");
  // The stored start offset trails the last acknowledgment, so it takes two jobs to advance it.
  for (const job of [1, 2]) {
    await addJob(source, job);
    await source.workUntil(job);
  }
  await addJob(source, 3);
}

/** Leaves a topic in every mirror state, and a topic, an ACL and a group that only the destination has. */
async function startMigration(source: Site, destination: Site): Promise<void> {
  await destination.takhin("topic create local");
  await destination.write("local", ["a"]);
  await destination.takhin("acl add operator read --topic local");
  await destination.mirror(`start --source ${SOURCE_ADDRESS} --exclude scratch --throttle 50MB`);
  await destination.takhin("mirror status --wait");
  await consume(destination, "trial", "prices", "a");

  await destination.mirror("promote --topics audit,returns");
  await destination.write("audit", ["local"]);
  await consume(destination, "auditors", "audit", "b");
  await destination.write("returns", ["local"]);
  await destination.mirror("rollback --topics returns --execute", "admin");

  await source.takhin("topic delete legacy --yes");
  await until(async () => (await destination.states()).legacy === "failed");

  // An interrupted `mirror promote` leaves this seal.
  const { revision } = (await readMirrorTopics(destination.client)).get("invoices")!;
  const [{ error }] = await changeMirrorTopics(destination.client, [
    { topic: "invoices", revision, action: { kind: "seal", isForced: false } },
  ]);
  assertEquals(error, null);

  await writePayments(source);
  const copied = () => readPartition(destination.client, "payments", 0, 0);
  await until(async () => (await copied()).length === 3, "the copy of the open transaction");
}

async function writeRunningMirror(directory: TemporaryDirectory): Promise<void> {
  await using source = await Site.startSource(directory);
  await fillSource(source, directory);
  {
    await using destination = await Site.startDestination(directory);
    await startMigration(source, destination);
  }
  // The source stays in use while the destination is stopped for its upgrade.
  await source.write("orders", ["backlog"]);
  await source.commit("billing", "orders", 2, 1);
}

/** After the cutover, the clusters differ in their records, offsets and ACLs. */
async function writeCutover(directory: TemporaryDirectory): Promise<void> {
  await using source = await Site.startSource(directory);
  await using destination = await Site.startDestination(directory);
  await TransactionalProducer.create(source.client, { transactionalId: "payments" });
  await destination.takhin("mirror promote --topics legacy --force");
  await destination.mirror("promote --all-topics");

  await destination.write("orders", ["local"]);
  await consume(destination, "billing", "orders", "local");
  await destination.takhin("acl remove intern read --topic prices");
  await source.takhin("acl add shop write --topic payments --deny");
  await source.takhin("acl remove billing read --topic orders");
  await source.write("prices", ["stray"]);
}

export async function recordMirror(): Promise<{ running: RecordedFiles; cutOver: RecordedFiles }> {
  using _ = redirectSourceAddress();
  await using directory = await TemporaryDirectory.create();
  await writeRunningMirror(directory);
  const running = packFiles(directory);
  await writeCutover(directory);
  return { running, cutOver: packFiles(directory) };
}
