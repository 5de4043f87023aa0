import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { SaslHandshake } from "../../protocol/messages/17_sasl_handshake.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { SecuredBroker } from "../../tests/support/secured_broker.ts";
import { UNEXPECTED_FAILURE_MESSAGE } from "../network/close_reasons.ts";

Deno.test("before authentication: a request with thousands of elements is not echoed, and causes no error", async () => {
  await using secured = await SecuredBroker.start();
  const client = await secured.node.connect();
  await client.request(SaslHandshake, 1, { mechanism: "PLAIN" });
  const topics = Array.from({ length: 20_000 }, (_, i) => ({ name: `t${i}` }));
  await client.send(Metadata, 1, { topics });
  assert(await client.isClosed());

  const tagged = await secured.node.connect();
  const software = { clientSoftwareName: "a", clientSoftwareVersion: "1" };
  const start = tagged.encode(ApiVersions, 3, software).subarray(0, -1);
  const varint = (n: number) => [n & 0x7f | 0x80, n >> 7 & 0x7f | 0x80, n >> 14];
  const fields = Array.from({ length: 100_000 }, (_, tag) => [...varint(tag + 100), 0]).flat();
  await tagged.sendFrame(Uint8Array.from([...start, ...varint(100_000), ...fields]));
  await tagged.receiveFrame();
  assertEquals(secured.node.logger.of(UNEXPECTED_FAILURE_MESSAGE), []);
});
