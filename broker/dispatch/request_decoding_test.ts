import { assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { STEP_MS_MAX } from "../../lib/async/scheduler.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { encodeFrame } from "../../peers/frames.ts";
import { decode, decodeInSteps, encodeBytes, encodeInSteps } from "../../protocol/codec/codec.ts";
import { DecodeError, Reader } from "../../protocol/codec/reader.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { DescribeGroups } from "../../protocol/messages/15_describe_groups.ts";
import { CreateDelegationToken } from "../../protocol/messages/38_create_delegation_token.ts";
import { DescribeProducers } from "../../protocol/messages/61_describe_producers.ts";
import { ControllerRegistration } from "../../protocol/messages/70_controller_registration.ts";
import { REQUEST_ELEMENTS_MAX } from "./api_handler.ts";
import { API_TABLE } from "./preload_handlers.ts";
import { Client } from "../network/client.ts";
import { CloseConnectionError } from "../network/connection.ts";
import { LargeRequestNode } from "../../tests/support/load/large_request_node.ts";
import { largeRequests } from "../../tests/support/load/large_requests.ts";
import { batchOf, NAMED_VERSION, readValues } from "../../tests/support/wire_records.ts";
import { SecuredBroker } from "../../tests/support/secured_broker.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import { NoResponseError } from "../../tests/support/wire_client.ts";

Deno.test("request decoding: incremental decoding gives the same result for every API", () => {
  for (const entry of API_TABLE) {
    const { request } = entry.api;
    for (const { name, version, build } of largeRequests(entry)) {
      const bytes = encodeBytes(request, version, build(16));
      const expected = decode(request, version, new Reader(bytes));
      assertEquals(
        runToCompletion(decodeInSteps(request, version, new Reader(bytes))),
        expected,
        name,
      );
    }
  }
});

Deno.test("incremental encoding: the buffer keeps its content as it grows", () => {
  const request = { groups: Array.from({ length: 5000 }, (_, i) => String(i).padEnd(1000, "g")) };
  const writer = new Writer();
  runToCompletion(encodeInSteps(DescribeGroups.request, 5, request, writer));
  assertEquals(
    decode(DescribeGroups.request, 5, new Reader(writer.finish())).groups,
    request.groups,
  );
});

Deno.test("request decoding: a negative array length does not raise the element limit", () => {
  const bytes = new Uint8Array([0x80, 0, 0, 0, 0, 0, 0, 2, 0, 0]);
  const reader = new Reader(bytes, 0, bytes.length, 1);
  reader.arrayLength(true);
  assertThrows(() => reader.arrayLength(true), DecodeError, "more than 1 elements");
});

Deno.test("request decoding: too many numbers or very long strings close the connection", async () => {
  await using node = await TestBroker.start();
  const topics = [{ name: "t", partitionIndexes: Array<number>(REQUEST_ELEMENTS_MAX + 1).fill(0) }];
  await assertRejects(
    async () => (await node.connect()).request(DescribeProducers, 0, { topics }),
    NoResponseError,
  );
  const groups = Array<string>(257).fill("g".repeat(16_384));
  await assertRejects(
    async () => (await node.connect()).request(DescribeGroups, 5, { groups }),
    NoResponseError,
  );
  const response = await (await node.connect()).request(DescribeGroups, 5, {
    groups: groups.slice(1),
  });
  assertEquals(response.groups.length, 256);
});

Deno.test("paced produce: pipelined requests keep their records and order while authorization yields", async () => {
  let extraMs = 0;
  let stepMs = 0;
  const clock = { ...systemClock, monotonic: () => systemClock.monotonic() + (extraMs += stepMs) };
  await using secured = await SecuredBroker.start({}, { clock });
  await createTopic(secured.admin, "t");
  await secured.allow({ name: "t", operation: "WRITE" });
  const alice = await secured.as("alice");
  const deniedCounts = [3000, 0, 2000, 500, 0];
  stepMs = STEP_MS_MAX / 20;
  for (const [i, length] of deniedCounts.entries()) {
    const denied = Array.from({ length }, () => ({ name: "denied", partitionData: [] }));
    const topicData = [...denied, {
      name: "t",
      partitionData: [{ index: 0, records: batchOf([`${i}`]) }],
    }];
    await alice.send(Produce, NAMED_VERSION, { acks: -1, timeoutMs: 60_000, topicData });
  }
  for (const length of deniedCounts) {
    const { body: { responses } } = await alice.receive(Produce, NAMED_VERSION);
    assertEquals([responses.length, responses[0].partitionResponses[0].errorCode], [
      length + 1,
      ErrorCode.NONE,
    ]);
  }
  assertEquals(await readValues(secured.admin, "t"), ["0", "1", "2", "3", "4"]);
});

Deno.test("request decoding: large requests do not queue behind those of another listener", async () => {
  await using node = await TestBroker.start();
  const { process } = node.broker.serviceHost["options"];
  const decoded: string[] = [];
  const send = async (listener: string, length: number) => {
    const writer = new Writer();
    const header = { correlationId: 0, clientId: null };
    encodeFrame(DescribeGroups, 5, header, { groups: Array<string>(length).fill("g") }, writer);
    // The frame is truncated, so the request fails as soon as it has been decoded.
    const client = new Client("127.0.0.1", 1, listener, "broker");
    await assertRejects(
      async () => await process(writer.copy(), 4, writer.pos - 1, client),
      CloseConnectionError,
    );
    decoded.push(listener);
  };
  await Promise.all([send("CLIENT", 100_000), send("CLIENT", 100_000), send("INTERNAL", 3000)]);
  assertEquals(decoded.at(-1), "CLIENT");
});

Deno.test("request limits: a token or a controller registration with over 1,000 elements is rejected", async () => {
  await using node = await LargeRequestNode.start();
  const renewers = Array(1001).fill({ principalType: "User", principalName: "bob" });
  const token = await node.secured.admin.request(CreateDelegationToken, 3, { renewers });
  assertEquals(token.errorCode, ErrorCode.INVALID_REQUEST);
  using controller = await node.connect(ControllerRegistration, "admin");
  const features = Array(1001).fill({ name: "f" });
  const registration = await controller.request(ControllerRegistration, 0, { features });
  assertEquals(registration.errorCode, ErrorCode.INVALID_REQUEST);
});
