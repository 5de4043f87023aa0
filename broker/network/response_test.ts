import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { decode } from "../../protocol/codec/codec.ts";
import { Reader } from "../../protocol/codec/reader.ts";
import { ResponseHeader } from "../../protocol/headers.ts";
import { FetchResponse } from "../../protocol/messages/01_fetch.ts";
import { MetadataResponse } from "../../protocol/messages/03_metadata.ts";
import { HeartbeatResponse } from "../../protocol/messages/12_heartbeat.ts";
import type { RecordsSource, SendFile } from "../../protocol/schema/schema.ts";
import {
  encodedInSteps,
  isLargeResponse,
  type OutgoingResponse,
  ResponseStream,
} from "./response.ts";

/** Records as a log returns them. They may be truncated while they are being sent. */
class Slice implements RecordsSource {
  constructor(private readonly bytes: Uint8Array, private readonly availableBytes = bytes.length) {}

  get byteLength(): number {
    return this.bytes.length;
  }

  copyTo(target: Uint8Array, from: number): number {
    const part = this.bytes.subarray(from, Math.min(from + target.length, this.availableBytes));
    target.set(part);
    return part.length;
  }
}

/** Records in a file, which is identified by its descriptor. */
class FileSlice extends Slice {
  constructor(bytes: Uint8Array, private readonly file: number) {
    super(bytes);
  }

  sendTo(send: SendFile, from: number): number {
    return send(this.file, from, this.byteLength - from);
  }
}

/** Records of which only the first bytes are cached. */
class EvictedSlice extends Slice {
  constructor(bytes: Uint8Array, private readonly cachedBytes: number, availableBytes?: number) {
    super(bytes, availableBytes);
  }

  isCached(from: number, length: number): boolean {
    return from + length <= this.cachedBytes;
  }

  override copyTo(target: Uint8Array, from: number): number {
    assert(this.isCached(from, target.length), "uncached records are not copied synchronously");
    return super.copyTo(target, from);
  }

  copyInBackground(target: Uint8Array, from: number): Promise<number> {
    return Promise.resolve(super.copyTo(target.subarray(0, 300), from));
  }
}

function heartbeat(correlationId: number, throttleTimeMs = 0): OutgoingResponse {
  return {
    message: HeartbeatResponse,
    version: 4,
    headerVersion: 1,
    correlationId,
    body: { throttleTimeMs },
  };
}

function fetchResponse(correlationId: number, slices: readonly (Slice | null)[]): OutgoingResponse {
  const partitions = slices.map((records, partitionIndex) => ({ partitionIndex, records }));
  return {
    message: FetchResponse,
    version: 12,
    headerVersion: 1,
    correlationId,
    body: { responses: [{ topic: "t", partitions }] },
  };
}

/** Returns a function that dequeues the responses in order. */
function queueOf(responses: OutgoingResponse[]): () => OutgoingResponse | null {
  return () => responses.shift() ?? null;
}

/** Returns the output of a stream in chunks of the given size. */
function chunks(stream: ResponseStream, responses: OutgoingResponse[], size: number) {
  const next = queueOf([...responses]);
  const sent: Uint8Array[] = [];
  for (;;) {
    const chunk = new Uint8Array(size).fill(0xee);
    const length = stream.fill(chunk, next);
    if (length === 0) return sent;
    sent.push(chunk.slice(0, length));
  }
}

/** Splits the output into responses. */
function splitResponses(sent: readonly Uint8Array[]): Uint8Array[] {
  const bytes = new Uint8Array(sent.flatMap((chunk) => [...chunk]));
  const view = new DataView(bytes.buffer);
  const found: Uint8Array[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = at + 4 + view.getInt32(at);
    assert(end <= bytes.length, "the last response is truncated");
    found.push(bytes.subarray(at + 4, end));
    at = end;
  }
  return found;
}

function correlationId(response: Uint8Array): number {
  return decode(ResponseHeader, 1, new Reader(response)).correlationId;
}

/** Returns the records of each partition in a Fetch response, which must be complete. */
function recordsIn(response: Uint8Array): (string | undefined)[] {
  const reader = new Reader(response);
  decode(ResponseHeader, 1, reader);
  const { responses } = decode(FetchResponse, 12, reader);
  assertEquals(reader.remaining, 0, "the size prefix matches the response");
  return responses[0].partitions.map(({ records }) => records?.toHex());
}

Deno.test("responses: several responses share one chunk, in order", () => {
  const sent = chunks(new ResponseStream(), [heartbeat(7), heartbeat(8, 500), heartbeat(9)], 4096);
  assertEquals(sent.length, 1);
  assertEquals(splitResponses(sent).map(correlationId), [7, 8, 9]);
});

Deno.test("responses: incremental and synchronous encoding produce the same bytes", () => {
  const long: OutgoingResponse = {
    message: MetadataResponse,
    version: 12,
    headerVersion: 1,
    correlationId: 5,
    body: {
      topics: Array.from({ length: 100 }, (_, i) => ({
        name: `topic-${i}`,
        partitions: Array.from({ length: 10 }, (_, partitionIndex) => ({ partitionIndex })),
      })),
    },
  };
  assert(isLargeResponse(long.body));
  assert(!isLargeResponse({ topics: [{ partitions: [{}] }] }));
  const steps = encodedInSteps(long);
  let yields = 0;
  let next = steps.next();
  for (; next.done !== true; next = steps.next()) yields++;
  assert(yields > 1000, `${yields} steps`);
  const { bytes } = next.value.encoded!;
  assert(bytes.buffer.byteLength <= 64 * 1024, "the buffer is not much larger than the response");
  assertEquals(
    chunks(new ResponseStream(), [heartbeat(4), next.value, heartbeat(6)], 300),
    chunks(new ResponseStream(), [heartbeat(4), long, heartbeat(6)], 300),
  );
});

Deno.test("responses: records are at the correct position for any chunk size", () => {
  const random = new SeededRandom(3);
  const data = [random.bytes(700), random.bytes(1), random.bytes(0), random.bytes(3000)];
  const responses = [
    heartbeat(1),
    fetchResponse(2, [null, ...data.map((bytes) => new Slice(bytes))]),
    heartbeat(3),
    fetchResponse(4, [new Slice(data[0])]),
  ];
  // A response needs 256 free bytes to start. Odd sizes make chunks end at arbitrary positions.
  for (const size of [256, 257, 300, 511, 1000, 4096, 65536]) {
    const found = splitResponses(chunks(new ResponseStream(), responses, size));
    assertEquals(found.map(correlationId), [1, 2, 3, 4], `chunks of ${size} bytes`);
    assertEquals(recordsIn(found[1]), [undefined, ...data.map((bytes) => bytes.toHex())]);
    assertEquals(recordsIn(found[3]), [data[0].toHex()]);
  }
});

Deno.test("responses: other connections do not overwrite a response that spans chunks", () => {
  const topics = (letter: string): OutgoingResponse => ({
    message: FetchResponse,
    version: 12,
    headerVersion: 1,
    correlationId: letter.charCodeAt(0),
    body: {
      responses: Array.from(
        { length: 100 },
        (_, i) => ({ topic: letter.repeat(i), partitions: [] }),
      ),
    },
  });
  const streams = ["a", "b", "c"].map((letter) => ({
    stream: new ResponseStream(),
    next: queueOf([topics(letter)]),
    sent: [] as Uint8Array[],
  }));
  for (let sending = true; sending;) {
    sending = false;
    for (const { stream, next, sent } of streams) {
      const chunk = new Uint8Array(300);
      const length = stream.fill(chunk, next);
      if (length < 300) assert(!stream.isMidResponse);
      if (length > 0) sending = true;
      sent.push(chunk.subarray(0, length));
    }
  }
  streams.forEach(({ sent }, i) => {
    const [response] = splitResponses(sent);
    const reader = new Reader(response);
    decode(ResponseHeader, 1, reader);
    const letter = "abc"[i];
    assertEquals(
      decode(FetchResponse, 12, reader).responses.map(({ topic }) => topic),
      Array.from({ length: 100 }, (_, n) => letter.repeat(n)),
    );
  });
});

Deno.test("responses: fill() throws if records are truncated while they are being sent", () => {
  const stream = new ResponseStream();
  const bytes = new SeededRandom(1).bytes(2000);
  const next = queueOf([fetchResponse(1, [new Slice(bytes, 1200)])]);
  assertEquals(stream.fill(new Uint8Array(512), next), 512);
  assert(stream.isMidResponse);
  assertEquals(stream.fill(new Uint8Array(512), next), 512);
  assertThrows(() => stream.fill(new Uint8Array(512), next), Error, "the log was truncated");
});

Deno.test("responses: a large response does not affect the next small one", () => {
  const large = fetchResponse(1, [new Slice(new Uint8Array(10))]);
  const topic = "x".repeat(32_000);
  const responses = Array.from({ length: 100 }, () => ({ topic, partitions: [] }));
  const sent = chunks(new ResponseStream(), [{ ...large, body: { responses } }], 65536);
  assert(sent.every((chunk) => chunk.length <= 65536));
  const reader = new Reader(splitResponses(sent)[0]);
  decode(ResponseHeader, 1, reader);
  assertEquals(decode(FetchResponse, 12, reader).responses.length, 100);
  const [small] = splitResponses(chunks(new ResponseStream(), [heartbeat(5)], 4096));
  assertEquals(correlationId(small), 5);
});

Deno.test("responses: records are sent with sendfile while the socket accepts them, and copied otherwise", () => {
  const random = new SeededRandom(5);
  const randomInt = (below: number) => Math.floor(random.fraction() * below);
  // Records of less than 64 KiB are always copied.
  const files = [200_000, 70_000, 5000, 65_536].map((length) => random.bytes(length));
  const responses = () => [
    heartbeat(1),
    fetchResponse(2, [
      new FileSlice(files[0], 0),
      null,
      new Slice(files[2]),
      new FileSlice(files[1], 1),
    ]),
    fetchResponse(3, [new FileSlice(files[2], 2)]),
    fetchResponse(4, [new FileSlice(files[3], 3)]),
    heartbeat(5),
  ];
  const expected = splitResponses(chunks(new ResponseStream(), responses(), 65536));
  for (let round = 0; round < 8; round++) {
    const sent: Uint8Array[] = [];
    const fromFiles = new Set<number>();
    const stream = new ResponseStream({
      sendFile(file, position, length) {
        const accepted = randomInt(3) === 0 ? 0 : Math.min(length, randomInt(100_000));
        sent.push(files[file].subarray(position, position + accepted));
        if (accepted > 0) fromFiles.add(file);
        return accepted;
      },
    });
    const next = queueOf(responses());
    for (;;) {
      const chunk = new Uint8Array(256 + randomInt(20_000));
      const length = stream.fill(chunk, next);
      if (length === 0) break;
      sent.push(chunk.subarray(0, length));
      while (stream.sendFile() > 0) { /* Keep sending. */ }
    }
    assertEquals(splitResponses(sent), expected);
    assert(!fromFiles.has(2));
    if (round === 0) assertEquals(fromFiles, new Set([0, 1, 3]));
  }
});

Deno.test("responses: interleaved connections never receive each other's records", () => {
  const random = new SeededRandom(17);
  const below = (bound: number) => Math.floor(random.fraction() * bound);
  const connections = Array.from({ length: 4 }, () => {
    const records = Array.from({ length: 100 }, () => {
      // Either many partitions without records, or one with records.
      if (below(2) === 0) return Array<null>(below(40)).fill(null);
      return [new Uint8Array(1 + below(600)).fill(below(256))];
    });
    const responses = records.map((each, id) =>
      fetchResponse(id, each.map((bytes) => bytes && new Slice(bytes)))
    );
    const sent: Uint8Array[] = [];
    return { records, sent, stream: new ResponseStream(), next: queueOf(responses) };
  });
  for (const busy = [...connections]; busy.length > 0;) {
    const at = below(busy.length);
    const chunk = new Uint8Array(300);
    const length = busy[at].stream.fill(chunk, busy[at].next);
    if (length === 0) busy.splice(at, 1);
    else busy[at].sent.push(chunk.subarray(0, length));
  }
  for (const { records, sent } of connections) {
    assertEquals(
      splitResponses(sent).map(recordsIn),
      records.map((each) => each.map((bytes) => bytes?.toHex())),
    );
  }
});

Deno.test("responses: an in-process client gets evicted records from background reads", async () => {
  const bytes = Uint8Array.from({ length: 1000 }, (_, i) => i % 251);
  const slices = [new Slice(bytes), new EvictedSlice(bytes, 0), new EvictedSlice(bytes, 500)];
  const response = ResponseStream.toBytes(fetchResponse(1, slices));
  chunks(new ResponseStream(), [heartbeat(7)], 4096); // This overwrites the shared writer.
  assertEquals(recordsIn(await response), slices.map(() => bytes.toHex()));
  const truncated = fetchResponse(2, [new EvictedSlice(bytes, 0, 400)]);
  await assertRejects(async () => await ResponseStream.toBytes(truncated), Error, "truncated");
});
