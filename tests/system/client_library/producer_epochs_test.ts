/** When the producers replace their ID or their epoch. */
import { ClusterClient } from "../../../client/cluster.ts";
import { TopicSender, type TrackedRecord } from "../../../client/producer/topic_sender.ts";
import { TransactionalProducer } from "../../../client/producer/transactional_producer.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { ConnectionError } from "../../../peers/connection.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { intercepted } from "../../support/client/intercepted_client.ts";
import { startProducerFixture } from "../../support/client/producer_fixture.ts";
import { committedValues } from "../../support/client/topic_contents.ts";

const record = (topic: string, asciiValue: string) => ({ topic, asciiValue, timestamp: 0 });

Deno.test("producer epochs", async (t) => {
  await using fixture = await startProducerFixture();
  const { admin, bootstrapServers } = fixture;

  await t.step("a delayed EndTxn does not commit the next transaction of version 1", async () => {
    await admin.createTopic("t");
    let delayed: (() => Promise<unknown>) | undefined;
    using cluster = new ClusterClient(
      intercepted({ bootstrapServers, retryTimeoutMs: 30_000 }, async ({ api }, send) => {
        if (api === "ApiVersions") return { ...await send() as object, finalizedFeatures: [] };
        if (api !== "EndTxn" || delayed !== undefined) return await send();
        delayed = send;
        throw new ConnectionError("timed out");
      }),
    );
    const producer = await TransactionalProducer.create(cluster, { transactionalId: "id" });
    await producer.send([record("t", "committed")]);
    await producer.commit();
    await producer.send([record("t", "aborted")]);
    await delayed!();
    await producer.abort();
    assertEquals(await committedValues(cluster, "t"), ["committed"]);
  });

  for (const isInDoubt of [false, true]) {
    await t.step(
      `an expired ID does not lose or repeat a record (in doubt: ${isInDoubt})`,
      async () => {
        const topic = `expired-${isInDoubt}`;
        await admin.createTopic(topic);
        const faults = isInDoubt ? ["lost", "expired"] : ["expired"];
        using cluster = new ClusterClient(
          intercepted({ bootstrapServers, retryTimeoutMs: 30_000 }, async ({ api }, send) => {
            const fault = api === "Produce" && faults.shift();
            if (!fault) return await send();
            if (fault === "lost") throw await send().then(() => new ConnectionError("timed out"));
            return {
              responses: [{
                partitionResponses: [{
                  errorCode: ErrorCode.UNKNOWN_PRODUCER_ID,
                  recordErrors: [],
                }],
              }],
            };
          }),
        );
        const options = { topic, allowAutoTopicCreation: false, linger: () => Promise.resolve() };
        const tracked: TrackedRecord = {
          ...record(topic, "a"),
          isCanceled: false,
          isInDoubt: false,
          partition: null,
          order: 0,
        };
        const result = await new Promise((resolve) =>
          new TopicSender(cluster, options, (_, result) => resolve(result)).send(tracked)
        );
        assertEquals([result instanceof Error, await committedValues(cluster, topic)], [isInDoubt, [
          "a",
        ]]);
      },
    );
  }
});
