import type { Services } from "../../broker/dispatch/services.ts";
import { EMPTY_IMAGE } from "../../cluster/image/metadata_image.ts";
import { BrokerConfig } from "../../config/broker_config.ts";
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ShareFetch } from "../../protocol/messages/78_share_fetch.ts";
import { ANONYMOUS } from "../../security/principal.ts";
import { CallerGuard } from "./caller_guard.ts";

const CALLER = {
  principal: ANONYMOUS,
  role: "admin",
  host: "::1",
  port: 1,
  clientId: "t",
} as const;

Deno.test("connect guard: a topic ID is rejected until the node knows it, but not after its deletion", () => {
  const topics = [{ topicId: "MkU3OEVBNTcwNTJENDM2Qg" }];
  for (const api of [Fetch, ShareFetch, Produce]) {
    const topicsById = new Map<string, { name: string }>();
    const image = { ...EMPTY_IMAGE, topicsById };
    const services = { image, config: new BrokerConfig(new Map()) } as unknown as Services;
    const guard = new CallerGuard({ services, caller: CALLER, appliesMasks: true });
    const check = () => guard.checkRequest(api, { topics, topicData: topics });
    assertEquals(assertThrows(check, KafkaError).errorName, "UNKNOWN_TOPIC_ID");
    topicsById.set(topics[0].topicId, { name: "orders" });
    check();
    topicsById.clear();
    check();
  }
});
