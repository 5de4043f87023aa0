import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { DescribeClientQuotas } from "../../protocol/messages/48_describe_client_quotas.ts";
import { AlterClientQuotas } from "../../protocol/messages/49_alter_client_quotas.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";

const USER = [{ entityType: "user", entityName: "ANONYMOUS" }];

Deno.test("client quotas outlive a stop in order and a crash, and act from the start", async () => {
  await using node = await TestBroker.start();
  let client = await node.connect();
  const ops = [{ key: "producer_byte_rate", value: 1, remove: false }];
  const { entries } = await client.request(AlterClientQuotas, 1, {
    entries: [{ entity: USER, ops }],
    validateOnly: false,
  });
  assertEquals(entries.map(({ errorCode }) => errorCode), [ErrorCode.NONE]);
  for (const crash of [true, false]) {
    await node.restart({ crash });
    client = await node.connect();
    const answer = await client.request(DescribeClientQuotas, 1, { components: [], strict: false });
    const told = answer.entries!.map(({ entity, values }) => [
      ...entity.map(({ entityType, entityName }) => [entityType, entityName]),
      ...values.map(({ key, value }) => [key, value]),
    ]);
    assertEquals(told, [[["user", "ANONYMOUS"], ["producer_byte_rate", 1]]]);
    const { throttleTimeMs } = await client.request(Produce, 9, {
      acks: 1,
      timeoutMs: 1000,
      topicData: [],
    });
    assert(throttleTimeMs > 0, "it acts from the start");
  }
});

Deno.test("client quotas: an error of a filter is told with its text and no entries", async () => {
  await using node = await TestBroker.start();
  const client = await node.connect();
  const components = [{ entityType: "team", matchType: 0, match: "a" }];
  const answer = await client.request(DescribeClientQuotas, 0, { components, strict: false });
  assertEquals(answer.errorCode, ErrorCode.UNSUPPORTED_VERSION);
  assertEquals(answer.errorMessage, "Unsupported entity type team");
  assertEquals(answer.entries, null);
});
