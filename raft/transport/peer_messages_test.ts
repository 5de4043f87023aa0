import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { decodeBytes, encodeBytes } from "../../protocol/codec/codec.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";
import type { FetchOutcome, PeerRequest, PeerResponse } from "../consensus/messages.ts";
import { PEER_CODECS, type PeerReply, type SenderSettings } from "./peer_messages.ts";
import { DIRECTORY_ID } from "../testing/test_voter.ts";

const CLUSTER = "a cluster";
const candidate = { id: 2, directoryId: DIRECTORY_ID };
const leader = { epoch: 7, leaderId: 3 };

/** Encodes and decodes a message in its latest version. */
function roundTrip<F extends Fields>(message: Message<F>, body: Draft<Message<F>>) {
  const { max } = parseVersions(message.versions);
  return decodeBytes(message, max, encodeBytes(message, max, body));
}

interface AnyCodec {
  readonly api: Api;
  writeRequest(request: PeerRequest, settings: SenderSettings): Draft<Message>;
  readRequest(body: Decoded<Message>): PeerRequest;
  writeResponse(reply: PeerReply): Draft<Message>;
  readResponse(body: Decoded<Message>, request: PeerRequest): PeerReply | null;
}

function requestOf(kind: PeerRequest["kind"], directoryId = DIRECTORY_ID): PeerRequest {
  switch (kind) {
    case "vote": {
      const voter = { id: 3, directoryId };
      return { kind, epoch: 7, candidate, voter, lastEpoch: 6, endOffset: 1234, preVote: true };
    }
    case "beginEpoch":
      return { kind, ...leader };
    case "endEpoch":
      return { kind, ...leader, successors: [2, 1] };
    case "fetch": {
      const replica = { id: 2, directoryId };
      return { kind, epoch: 7, replica, lastEpoch: 6, fetchOffset: 1234, highWatermark: 1200 };
    }
  }
}

const records = new Uint8Array([1, 2, 3]);
const OUTCOMES: [FetchOutcome | null, Uint8Array | null][] = [
  [{ kind: "records", offset: 1234 }, records],
  [{ kind: "diverging", end: { epoch: 5, endOffset: 900 } }, null],
  [{ kind: "snapshot", end: { epoch: 6, endOffset: 2000 } }, null],
  [null, null],
];

function repliesOf(kind: PeerRequest["kind"]): PeerReply[] {
  const responses: PeerResponse[] = kind === "vote"
    ? [{ kind, isGranted: true, ...leader }, { kind, isGranted: false, epoch: 8, leaderId: -1 }]
    : kind === "fetch"
    ? []
    : [{ kind, ...leader }];
  return [
    ...responses.map((response) => ({ response, records: null })),
    ...(kind !== "fetch" ? [] : OUTCOMES.map(([outcome, records]) => ({
      response: { kind, highWatermark: 1200, outcome, ...leader },
      records,
    }))),
  ];
}

for (const [kind, typed] of Object.entries(PEER_CODECS)) {
  const codec = typed as unknown as AnyCodec;
  const name = codec.api.name;

  Deno.test(`quorum: a ${name} request round-trips with static and dynamic voters`, () => {
    for (const directoryId of [DIRECTORY_ID, ""]) {
      const request = requestOf(kind as PeerRequest["kind"], directoryId);
      const body = roundTrip(
        codec.api.request,
        codec.writeRequest(request, {
          clusterId: CLUSTER,
          fetchBytesMax: 1000,
          localEndpoints: [],
        }),
      );
      assertEquals((body as { clusterId?: string }).clusterId, CLUSTER);
      assertEquals(codec.readRequest(body), request);
    }
  });

  Deno.test(`quorum: a ${name} response round-trips`, () => {
    const request = requestOf(kind as PeerRequest["kind"]);
    for (const reply of repliesOf(request.kind)) {
      const body = roundTrip(codec.api.response, codec.writeResponse(reply));
      assertEquals(codec.readResponse(body, request), reply);
    }
    const rejected = roundTrip(codec.api.response, { errorCode: 104 } as Draft<Message>);
    assertEquals(codec.readResponse(rejected, request), null);
  });

  Deno.test(`quorum: a ${name} request without exactly one partition is rejected`, () => {
    const body = roundTrip(codec.api.request, {});
    assertThrows(() => codec.readRequest(body), KafkaError, "exactly one topic and one partition");
  });
}

Deno.test("peer messages: a fetch lets a Kafka leader wait for records", () => {
  const settings = { clusterId: CLUSTER, fetchBytesMax: 1, localEndpoints: [] };
  const { maxWaitMs } = PEER_CODECS.fetch.writeRequest(requestOf("fetch") as never, settings);
  assertEquals(maxWaitMs, 500);
});
