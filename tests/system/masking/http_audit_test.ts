/** Changes and denials that the console and the REST proxy decide without a Kafka API handler are audited. */
import { SECURED } from "../../support/secured_broker.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { InitProducerId } from "../../../protocol/messages/22_init_producer_id.ts";
import { AddPartitionsToTxn } from "../../../protocol/messages/24_add_partitions_to_txn.ts";
import { CreateAcls } from "../../../protocol/messages/30_create_acls.ts";
import { requireNoError } from "../../../client/cluster.ts";
import { HttpNode } from "./http_node.ts";

async function start(): Promise<HttpNode> {
  const fixture = await HttpNode.start({
    "authorizer.class.name": SECURED["authorizer.class.name"],
    "super.users": "User:ANONYMOUS;ApiKey:write;ApiKey:admin",
    "takhin.mask.fields": "orders:pan",
    "takhin.export.role": "read",
    "transaction.state.log.num.partitions": "1",
  });
  await fixture.createTopics("orders", "hidden");
  fixture.node.logger.lines.length = 0;
  return fixture;
}

Deno.test("audit: HTTP requests that a role, an ACL or a mask denies are logged", async () => {
  await using fixture = await start();
  const admin = await fixture.node.connect();
  await admin.request(CreateAcls, 3, {
    creations: [{
      resourceType: 2,
      resourceName: "orders",
      resourcePatternType: 3,
      principal: "ApiKey:read",
      host: "*",
      operation: 8,
      permissionType: 3,
    }],
  });
  assertEquals((await fixture.call("DELETE", "/api/v1/topics/orders")).status, 403);
  assertEquals((await fixture.consume({ topics: ["orders"] })).status, 403);
  fixture.role = "read";
  assertEquals((await fixture.call("GET", "/api/v1/topics/hidden/records")).status, 404);
  assertEquals((await fixture.call("POST", "/api/v1/topics/orders/export", {})).status, 403);
  const denials = fixture.node.logger.of("access refused").map(({ fields }) =>
    [fields.principal, fields.request, fields.resource, fields.rule].filter(Boolean).join(" ")
  );
  assertEquals(denials, [
    "ApiKey:write DELETE /topics/{topic} Role:write",
    "ApiKey:write Fetch Topic:orders takhin.mask.fields",
    "ApiKey:read Metadata Topic:hidden",
    "ApiKey:read Fetch Topic:orders",
  ]);
});

Deno.test("audit: a raw download that a mask denies is logged, and a masked download is not", async () => {
  await using fixture = await start();
  const path = "/api/v1/topics/orders/records";
  await fixture.call("POST", path, { records: [{ value: { data: '{"pan":"4111"}' } }] });
  assertEquals((await fixture.call("GET", `${path}/0/0/value?decoded=true`)).text, '{"pan":"***"}');
  assertEquals((await fixture.call("GET", `${path}/0/0/value`)).status, 403);
  const denials = fixture.node.logger.of("access refused")
    .map(({ fields }) => [fields.principal, fields.request, fields.resource, fields.rule]);
  assertEquals(denials, [["ApiKey:write", "Fetch", "Topic:orders", "takhin.mask.fields"]]);
});

Deno.test("audit: offset resets and transaction aborts over HTTP are recorded, but not dry runs", async () => {
  await using fixture = await start();
  fixture.role = "admin";
  using client = fixture.node.broker.serviceHost.internalClient("test");
  const producer = await client.withRetries(async () => {
    const [node] = await client.nodes();
    await client.request(FindCoordinator, { keyType: 1, coordinatorKeys: ["tx"] });
    const request = { transactionalId: "tx", transactionTimeoutMs: 60_000 };
    const response = await client.sendToNode(node, InitProducerId, request);
    requireNoError(response.errorCode);
    return response;
  });
  await (await fixture.node.connect()).request(AddPartitionsToTxn, 3, {
    v3AndBelowTransactionalId: "tx",
    v3AndBelowProducerId: producer.producerId,
    v3AndBelowProducerEpoch: producer.producerEpoch,
    v3AndBelowTopics: [{ name: "orders", partitions: [0] }],
  });
  for (const dryRun of [true, false]) {
    const targets = [{ to: "earliest", topic: "orders" }];
    await fixture.call("POST", `/api/v1/groups/g/offsets?dryRun=${dryRun}`, { targets });
    await fixture.call("DELETE", `/api/v1/transactions/tx?dryRun=${dryRun}`);
  }
  const origin = { principal: "ApiKey:admin", host: "127.0.0.1", listener: "HTTP" };
  assertEquals(fixture.node.logger.of("change").map(({ fields }) => fields), [
    {
      ...origin,
      request: "ResetOffsets",
      groupId: "g",
      topics: [{ name: "orders", partitionIndex: 0, offset: 0 }],
    },
    { ...origin, request: "AbortTransaction", transactionalId: "tx" },
  ]);
});
