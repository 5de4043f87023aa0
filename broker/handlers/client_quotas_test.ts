import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { DescribeClientQuotas } from "../../protocol/messages/48_describe_client_quotas.ts";
import { AlterClientQuotas } from "../../protocol/messages/49_alter_client_quotas.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";

const USER = [{ entityType: "user", entityName: "ANONYMOUS" }];

Deno.test("client quotas: survive a graceful shutdown and a crash, and apply from startup", async () => {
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
    const response = await client.request(DescribeClientQuotas, 1, {
      components: [],
      strict: false,
    });
    const quotas = response.entries!.map(({ entity, values }) => [
      ...entity.map(({ entityType, entityName }) => [entityType, entityName]),
      ...values.map(({ key, value }) => [key, value]),
    ]);
    assertEquals(quotas, [[["user", "ANONYMOUS"], ["producer_byte_rate", 1]]]);
    const { throttleTimeMs } = await client.request(Produce, 9, {
      acks: 1,
      timeoutMs: 1000,
      topicData: [],
    });
    assert(throttleTimeMs > 0, "the quota applies from startup");
  }
});

Deno.test("client quotas: an invalid filter returns an error message and no entries", async () => {
  await using node = await TestBroker.start();
  const client = await node.connect();
  const components = [{ entityType: "team", matchType: 0, match: "a" }];
  const response = await client.request(DescribeClientQuotas, 0, { components, strict: false });
  assertEquals(response.errorCode, ErrorCode.UNSUPPORTED_VERSION);
  assertEquals(response.errorMessage, "Unsupported entity type team");
  assertEquals(response.entries, null);
});
