/** Share session requests that a service relays to the leader under the node's principal. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { withDefaults } from "../../protocol/codec/defaults.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { ShareFetch, type ShareFetchResponse } from "../../protocol/messages/78_share_fetch.ts";
import { ShareAcknowledge } from "../../protocol/messages/79_share_acknowledge.ts";
import type { Api, Draft, Message } from "../../protocol/schema/schema.ts";
import { SecuredBroker } from "../../tests/support/secured_broker.ts";
import { createTopic } from "../../tests/support/test_broker.ts";
import { Client } from "../network/client.ts";
import { guarded } from "./guards.ts";

const UNKNOWN_ID = "AAAAAAAAAAAAAAAAAAAABw";

Deno.test("relayed share requests: unauthorized topics are neither sent nor returned", async () => {
  await using secured = await SecuredBroker.start();
  const [open, secret] = [
    await createTopic(secured.admin, "t"),
    await createTopic(secured.admin, "s"),
  ];
  await secured.allow({ type: "GROUP", name: "g" }, { name: "t" });
  const client = Client.inProcess();
  client.identify({ ...client.principal, name: "alice" });
  const services = secured.node.broker["services"];
  const context = { services, client, clientId: null, version: 2, throttle: null };
  const topicsOf = (ids: string[], fields = {}) =>
    ids.map((topicId) => ({ topicId, partitions: [{ partitionIndex: 0, ...fields }] }));
  const relay = async (api: Api, named: string[], returned: string[]) => {
    const responses = topicsOf(returned, { errorCode: 0, records: new Uint8Array(1) });
    const { handle } = guarded({
      api,
      failed: () => ({}),
      handle(request) {
        assertEquals((request.topics as { topicId: string }[]).map(({ topicId }) => topicId), [
          open,
        ]);
        if (api.key === ShareFetch.key) {
          // Otherwise the leader would keep acquiring records that the caller never receives.
          const denied = named.filter((topicId) => topicId !== open);
          assertEquals(
            request.forgottenTopicsData,
            denied.map((topicId) => ({ topicId, partitions: [0] })),
          );
        }
        return { responses } as Draft<Message>;
      },
    });
    const body = { groupId: "g", topics: topicsOf(named) } as Draft<Message>;
    const response = await handle(withDefaults(api.request, body), { ...context, isRelayed: true });
    return (response as ShareFetchResponse).responses!.flatMap(({ partitions }) => partitions!)
      .map(({ errorCode, records }) => [errorCode, records?.byteLength ?? 0]);
  };
  const expected = [[0, 1], [ErrorCode.TOPIC_AUTHORIZATION_FAILED, 0], [
    ErrorCode.UNKNOWN_TOPIC_ID,
    0,
  ]];
  for (const api of [ShareFetch, ShareAcknowledge] as Api[]) {
    assertEquals(await relay(api, [open, secret, UNKNOWN_ID], [open]), expected);
  }
  assertEquals(await relay(ShareFetch as Api, [open], [open, secret, UNKNOWN_ID]), expected);
});
