/** A separate node, because the default would hide whether the copies in `canary_test.ts` inherit encryption. */
import { readConfigs, topicResource } from "../../../client/admin/configs.ts";
import { isCoordinatorTopic, SCHEMAS_TOPIC } from "../../../config/internal_topics.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { ENCRYPTION } from "../../../protocol/derived_topic.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { waitForValues } from "../../support/connect/connect_node.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { createTopic, TestBroker } from "../../support/test_broker.ts";
import { addTopic, produceRecords } from "../../support/topics.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { encode } from "../masking/secret.ts";
import { collectFiles, waitForUploads } from "./collect.ts";
import { Site } from "./site.ts";
import * as workload from "./workload.ts";

const plant = (site: Site, label: string): string => site.canaries.plant("encrypted record", label);

async function produce(site: Site, topic: string): Promise<void> {
  const record = {
    key: null,
    value: encode(plant(site, topic)),
    headers: [],
    timestamp: Date.now(),
  };
  await produceRecords(site.client, topic, [record]);
}

/** The promotion copies the source's configs again. */
async function mirrorAndPromote(site: Site, topic: string): Promise<void> {
  await using source = await TestBroker.start();
  const client = await source.connect();
  await createTopic(client, topic, { configs: { [ENCRYPTION]: "false", "retention.ms": "-1" } });
  await produceBatch(client, topic, batchOf([plant(site, topic)]));
  await site.clientCommand(
    "mirror",
    "start",
    "--source",
    source.broker.bootstrapServers,
    "--include",
    topic,
    "--without-acls",
  );
  await site.clientCommand("mirror", "status", "--wait");
  await site.clientCommand("mirror", "promote", "--topics", topic);
  await produce(site, topic);
  assertEquals(await waitForValues(site.client, topic, 2), Array(2).fill(plant(site, topic)));
}

Deno.test("canary: with takhin.encryption.new.topics, only a topic that opts out is stored in plaintext", async () => {
  await using directory = await TemporaryDirectory.create();
  await using site = new Site(directory);
  await site.start({ "takhin.encryption.new.topics": "true" });
  const { client, masked: optedOut } = site;
  await workload.produceCanaries(site);
  await addTopic(client, "created");
  await client.request(Metadata, { topics: [{ name: "automatic" }], allowAutoTopicCreation: true });
  const schema = JSON.stringify({ type: "fixed", name: plant(site, "schema"), size: 1 });
  const registered = await site.http("admin", "POST", "/registry/subjects/s/versions", { schema });
  assertEquals(registered.status, 200);
  await Promise.all([
    workload.rejectJobs(site, optedOut),
    workload.runTopology(site, optedOut),
    mirrorAndPromote(site, "mirrored"),
  ]);
  for (const topic of ["created", "automatic"]) await produce(site, topic);
  await waitForUploads(site, [
    optedOut,
    `dlq.${optedOut}`,
    "created",
    "automatic",
    "mirrored",
    SCHEMAS_TOPIC,
  ]);
  collectFiles(site, "disk", "data");
  collectFiles(site, "bucket", "bucket");
  const search = site.canaries.searcher();
  const ofOptedOut = new RegExp(`/${optedOut}(?!-app|-lengths)`);
  for (const store of ["disk", "bucket"]) {
    const found = site.outputs.filter(({ place, content }) =>
      place === store && search(content).some(({ kind }) => kind !== "name")
    ).map(({ item }) => ofOptedOut.test(item) ? optedOut : item);
    assertEquals([...new Set(found)], [optedOut], store);
  }
  for (const { name } of (await client.metadata(null)).topics) {
    if (name === optedOut || isCoordinatorTopic(name!)) continue;
    const configs = await readConfigs(client, topicResource(name!));
    assertEquals(configs.find((each) => each.name === ENCRYPTION)?.value, "true", name!);
  }
});
