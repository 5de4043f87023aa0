/** Backups of a mirror that end inside one of the source's transactions. */
import { run } from "../../../cli/testing/run.ts";
import { readMirrorTopics } from "../../../client/mirror/state.ts";
import { ProducerIdentity } from "../../../client/producer/producer_identity.ts";
import { TransactionalProducer } from "../../../client/producer/transactional_producer.ts";
import { mirrorTopicOf } from "../../../cluster/image/mirror_topics.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { readCommitted } from "../../support/committed_records.ts";
import { MirrorPair, PairNode } from "../../support/mirror/mirror_pair.ts";
import { addTopics } from "../../support/topics.ts";
import { Site, succeeded } from "../remote_restore/fixture.ts";

const RECORD = { topic: "t", value: new Uint8Array([1]), timestamp: Date.now() };

/** The snapshot ends inside the second transaction, and the uploads inside the first. */
async function interleave({ client }: PairNode): Promise<TransactionalProducer> {
  const first = await TransactionalProducer.create(client, { transactionalId: "first" });
  const second = await TransactionalProducer.create(client, { transactionalId: "second" });
  for (const producer of [first, second, first]) await producer.send([RECORD]);
  await first.commit();
  await waitUntil(
    async () => (await readCommitted(client, "t", 0, 0)).records.length > 0,
    "the marker",
  );
  return second;
}

async function assertResumed(
  restored: PairNode,
  source: PairNode,
  usedProducerId: number,
): Promise<void> {
  const { client } = restored;
  await waitUntil(async () => {
    const { out } = await run("mirror", "status", "-b", restored.address);
    return out.includes("partition 0: cannot reach the source") && out.includes("restored from");
  }, "the hold");
  assert((await readCommitted(client, "t", 0, 0)).records.length < 3);
  await restored.succeed("mirror", "start", "--source", source.address, "--exclude=deleted");
  await restored.succeed("mirror", "status", "--wait", "--timeout=60");
  await waitUntil(
    async () => (await readCommitted(client, "t", 0, 0)).records.length === 3,
    "both transactions",
  );
  await restored.succeed("mirror", "verify", "--topics=t");
  assert((await ProducerIdentity.create(client)).producerId > usedProducerId);
  const states = [...await readMirrorTopics(client)].map(([name, { state }]) => [name, state]);
  assertEquals(states, [["done", "promoted"], ["t", "mirroring"]]);
  await restored.succeed("mirror", "promote", "--topics=t", "--force");
}

Deno.test("mirror: restores hold the copy, which resumes without markers, and a read-only cluster imports no state", async () => {
  await using site = await Site.create();
  const store = {
    "remote.log.storage.system.enable": "true",
    ...site.storeConfigs,
    "takhin.remote.lag.ms": "0",
    "remote.log.manager.task.interval.ms": "50",
  };
  await using pair = await MirrorPair.start({ mirror: store });
  const { source, mirror } = pair;
  await addTopics(source.client, [{ name: "t" }, { name: "done" }, { name: "deleted" }]);
  const open = await interleave(source);
  await pair.startMirror();
  await pair.caughtUp();
  await mirror.succeed("topic", "alter", "t", "--config=remote.storage.enable=true");
  await mirror.succeed("mirror", "promote", "--topics=deleted", "--force");
  await mirror.succeed("topic", "delete", "deleted", "--yes");
  await mirror.succeed("mirror", "promote", "--topics=done", "--force");
  await site.untilUploaded({ t: 1 });
  await site.untilCheckpoint((image) => mirrorTopicOf(image, "done")?.state === "promoted");
  const snapshot = site.directory.join("snapshot");
  const data = site.directory.join("data");
  await mirror.succeed(
    "snapshot",
    "create",
    "--all-topics",
    "--to",
    snapshot,
    "--log-dirs",
    mirror.node.directory,
  );
  const { producerId } = await ProducerIdentity.create(mirror.client);
  await mirror.stop();
  await open.commit();
  {
    await using reader = await PairNode.start({ ...store, "takhin.remote.read.only": "true" });
    await waitUntil(
      async () => (await reader.client.metadata(null)).topics.some(({ name }) => name === "t"),
      "the import",
    );
    assertEquals((await readMirrorTopics(reader.client)).size, 0);
  }
  {
    const { out, err } = await run("snapshot", "restore", snapshot, "--to", data);
    assertStringIncludes(out + err, "1 mirror topic will be read-only");
    await using restored = await PairNode.start({ "log.dirs": data });
    await assertResumed(restored, source, producerId);
  }
  {
    succeeded(await run("snapshot", "restore", snapshot, "--to", `${data}-promoted`));
    await using restored = await PairNode.start({ "log.dirs": `${data}-promoted` });
    await restored.succeed("mirror", "promote", "--topics=t", "--force");
    assertEquals((await readCommitted(restored.client, "t", 0, 0)).records.length, 2);
    await restored.succeed("mirror", "stop");
  }
  succeeded(await site.restore("remote", "--apply", "--force"));
  await using restored = await PairNode.start({
    ...store,
    "log.dirs": site.directory.join("remote"),
  });
  await assertResumed(restored, source, producerId);
});
