/**
 * The overload cases. Each runs in a separate process (`load.ts`), whose exit closes its
 * connections.
 */
import { connect as connectHttp2 } from "node:http2";
import { apiEntry } from "../../broker/dispatch/api_table.ts";
import "../../broker/dispatch/preload_handlers.ts";
import { largeRequests } from "../../tests/support/load/large_requests.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { NoResponseError, WireClient } from "../../tests/support/wire_client.ts";
import { batchOf, produceBatch } from "../../tests/support/wire_records.ts";
import { concatenate } from "../../lib/bytes.ts";
import { keyUpdatingClient } from "../../lib/testing/tls_key_updates.ts";
import { BATCH_HEADER_BYTES, BatchView } from "../../protocol/records/batch.ts";
import {
  Compression,
  type CompressionId,
  compressionName,
} from "../../protocol/records/compression/codecs.ts";
import { compressedZeros } from "../../protocol/records/compression/testing/zeros.ts";
import { ErrorCode, errorName } from "../../protocol/errors.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { DescribeGroups } from "../../protocol/messages/15_describe_groups.ts";
import { SaslHandshake } from "../../protocol/messages/17_sasl_handshake.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { AddPartitionsToTxn } from "../../protocol/messages/24_add_partitions_to_txn.ts";
import { SaslAuthenticate } from "../../protocol/messages/36_sasl_authenticate.ts";
import { CreatePartitions } from "../../protocol/messages/37_create_partitions.ts";
import {
  connectAs,
  connectTls,
  HOST,
  LARGE_TOPIC,
  type OverloadCase,
  type Ports,
} from "./target.ts";
import { LIMIT_CASES } from "./limit_cases.ts";

/** How long a case keeps up its load, once its requests are built or its connections are open. */
const FLOOD_MS = 2_000;
const REQUESTS_MS = 500;

const TRICKLE_INTERVAL_MS = 200;
const ANNOUNCED_BYTES = 500_000;
const LONG_NAME_BYTES = 400_000;

const utf8 = (text: string) => new TextEncoder().encode(text);

/** The node may close a connection at any time. Any other error is a bug in the benchmark. */
function ignoreDisconnect(error: unknown): void {
  if (error instanceof NoResponseError) return;
  if (!Object.hasOwn(Deno.errors, (error as Error).name)) throw error;
}

/** Repeats `attempt` in `clients` loops for `ms`. Returns how many attempts were completed. */
async function flood(clients: number, ms: number, attempt: () => Promise<void>): Promise<number> {
  const endMs = performance.now() + ms;
  let completed = 0;
  await Promise.all(Array.from({ length: clients }, async () => {
    do await attempt().then(() => completed++, ignoreDisconnect); while (performance.now() < endMs);
  }));
  return completed;
}

function largeRequest(key: number, names: number): OverloadCase {
  const entry = apiEntry(key)!;
  return {
    name: `${entry.api.name} with ${names} names, no ACLs`,
    async run(ports) {
      const { version, build } = largeRequests(entry).find(({ name }) => /distinct$/.test(name))!;
      const client = await connectAs("guest", ports);
      const frame = client.encode(entry.api, version, build(names));
      return await flood(1, REQUESTS_MS, async () => {
        await client.sendFrame(frame);
        if (await client.receiveFrame() === null) throw new Error("the node did not respond");
      });
    },
  };
}

type Connect = (ports: Ports) => Promise<WireClient>;

const to = (listener: keyof Ports): Connect => (ports) => WireClient.connect(ports[listener]);

/** Opens connections that send `bytes`, and then nothing or one byte at a time. */
function stalled(
  name: string,
  count: number,
  connect: Connect,
  bytes: Uint8Array,
  { trickles = false } = {},
): OverloadCase {
  return {
    name: `${count} ${name}`,
    async run(ports) {
      const clients: WireClient[] = [];
      while (clients.length < count) {
        clients.push(await connect(ports));
        clients.at(-1)!.sendBytes(bytes).catch(ignoreDisconnect);
      }
      for (let ms = 0; ms < FLOOD_MS; ms += TRICKLE_INTERVAL_MS) {
        await sleep(TRICKLE_INTERVAL_MS);
        if (!trickles) continue;
        for (const client of clients) client.sendBytes(Uint8Array.of(0)).catch(ignoreDisconnect);
      }
      return count;
    },
  };
}

function frameStart(sent: number): Uint8Array {
  const bytes = new Uint8Array(sent);
  new DataView(bytes.buffer).setInt32(0, ANNOUNCED_BYTES);
  return bytes;
}

function httpPost(credentials: string, length: number): Uint8Array {
  return utf8(
    `POST /api/v1/topics HTTP/1.1\r\nHost: ${HOST}\r\nAuthorization: Basic ${
      btoa(credentials)
    }\r\n` +
      `Content-Type: application/json\r\nContent-Length: ${length}\r\n\r\n`,
  );
}

function httpFlood(clients: number, length: number): OverloadCase {
  let attempts = 0;
  return {
    name: `${clients} HTTP clients with wrong passwords that announce ${length} bytes`,
    run: ({ http }) =>
      flood(clients, FLOOD_MS, async () => {
        using socket = await Deno.connect({ hostname: HOST, port: http });
        await socket.write(httpPost(`admin:wrong-${attempts++}`, length));
        await Promise.race([socket.read(new Uint8Array(1024)), sleep(FLOOD_MS)]);
      }),
  };
}

/** Each client sends `first`, and if the mechanism replies with a challenge, a wrong SCRAM proof. */
function saslFlood(name: string, mechanism: string, first: () => string): OverloadCase {
  return {
    name: `200 clients with ${name}`,
    run({ sasl }) {
      const authBytes = utf8(first());
      return flood(200, FLOOD_MS, async () => {
        using client = await WireClient.connect(sasl);
        await client.request(SaslHandshake, 1, { mechanism });
        const challenge = await client.request(SaslAuthenticate, 2, { authBytes });
        if (challenge.errorCode !== 0) return;
        const [nonce] = new TextDecoder().decode(challenge.authBytes).split(",");
        const proof = `c=biws,${nonce},p=${new Uint8Array(64).toBase64()}`;
        await client.request(SaslAuthenticate, 2, { authBytes: utf8(proof) });
      });
    },
  };
}

/** The first message of a TLS client. */
async function clientHello(): Promise<Uint8Array> {
  using listener = Deno.listen({ hostname: HOST, port: 0 });
  const client = await connectTls(listener.addr.port);
  client.handshake().catch(() => {}); // The listener never responds.
  using socket = await listener.accept();
  const bytes = new Uint8Array(16 * 1024);
  return bytes.subarray(0, (await socket.read(bytes))!);
}

const CLIENT_HELLO = await clientHello();

const lateHandshakes: OverloadCase = {
  name: "1000 TLS clients that complete their first message at the same time",
  async run({ tls }) {
    const clients: WireClient[] = [];
    while (clients.length < 1000) {
      clients.push(await WireClient.connect(tls));
      await clients.at(-1)!.sendBytes(CLIENT_HELLO.subarray(0, 5));
    }
    await sleep(3 * FLOOD_MS);
    for (const client of clients) {
      client.sendBytes(CLIENT_HELLO.subarray(5)).catch(ignoreDisconnect);
    }
    await sleep(FLOOD_MS);
    return clients.length;
  },
};

const pipelinedHttp: OverloadCase = {
  name: "50 anonymous HTTP clients that pipeline requests",
  async run({ http }) {
    const requests = utf8(`GET /api/v1/topics HTTP/1.1\r\nHost: ${HOST}\r\n\r\n`.repeat(1000));
    return await flood(50, FLOOD_MS, async () => {
      using socket = await Deno.connect({ hostname: HOST, port: http });
      await socket.write(requests);
      await Promise.race([
        socket.readable.pipeTo(new WritableStream()).catch(ignoreDisconnect),
        sleep(FLOOD_MS),
      ]);
    });
  },
};

const anonymousGrpc: OverloadCase = {
  name: "20 anonymous gRPC clients with 500 concurrent calls each",
  run({ grpc }) {
    const sessions = Array.from({ length: 20 }, () => connectHttp2(`http://${HOST}:${grpc}`));
    const headers = { ":method": "POST", ":path": "/", "content-type": "application/grpc" };
    let calls = 0;
    return flood(20 * 500, FLOOD_MS, () =>
      new Promise((resolve, reject) => {
        sessions[calls++ % sessions.length].request(headers)
          .on("close", resolve).on("error", reject).resume().end();
      }));
  },
};

const PEAK_MIB_MAX = 512;
const KEY_UPDATES = 100_000;

/** Sends the start of a request, with `perByte` key updates before each further byte. */
function keyUpdates(listener: "tls" | "https", perByte: number): OverloadCase {
  return {
    name: `bounded work: ${KEY_UPDATES} TLS key updates in runs of ${perByte} (${listener})`,
    peakMibMax: PEAK_MIB_MAX,
    async run(ports) {
      const client = await keyUpdatingClient(
        await Deno.connect({ hostname: HOST, port: ports[listener] }),
      );
      client.queue(0, listener === "tls" ? frameStart(4).slice() : utf8("GET /"));
      for (let i = 0; i < KEY_UPDATES; i += perByte) client.queue(perByte, utf8("a"));
      client.flush().catch(ignoreDisconnect);
      await sleep(FLOOD_MS);
      return 1;
    },
  };
}

function oversizedBatches(compression: CompressionId): OverloadCase {
  return {
    name: `bounded work: 8 producers of ${
      compressionName(compression)
    } batches that expand to 300 MiB`,
    peakMibMax: PEAK_MIB_MAX,
    run(ports) {
      const header = batchOf([""], { compression }).subarray(0, BATCH_HEADER_BYTES);
      const batch = concatenate([header, compressedZeros(compression, 300)]);
      new BatchView(batch).setStored(batch.length, false);
      return flood(8, FLOOD_MS, async () => {
        using client = await connectAs("admin", ports);
        for (let i = 0; i < 2; i++) {
          const { errorCode } = await produceBatch(client, LARGE_TOPIC, batch);
          if (errorCode !== ErrorCode.UNKNOWN_SERVER_ERROR) throw new Error(errorName(errorCode));
        }
      });
    },
  };
}

const longName = () => "\x01".repeat(LONG_NAME_BYTES);
const asGuest: Connect = (ports) => connectAs("guest", ports);

const APIS = [
  CreateTopics,
  CreatePartitions,
  FindCoordinator,
  AddPartitionsToTxn,
  DescribeGroups,
  Metadata,
  Produce,
];

export const CASES: readonly OverloadCase[] = [
  { name: "no load", run: () => sleep(FLOOD_MS).then(() => 0) },
  // These run first, so that their peak memory includes no garbage of other cases.
  ...[KEY_UPDATES, 20].flatMap((run) => [keyUpdates("tls", run), keyUpdates("https", run)]),
  ...[Compression.GZIP, Compression.ZSTD, Compression.LZ4, Compression.SNAPPY].map(
    oversizedBatches,
  ),
  ...APIS.flatMap(({ key }) => [largeRequest(key, 20_000), largeRequest(key, 200_000)]),
  stalled("silent SASL connections", 300, to("sasl"), frameStart(4)),
  stalled("silent SASL connections", 3000, to("sasl"), frameStart(4)),
  stalled("SASL connections that stall after 400 KB", 300, to("sasl"), frameStart(400_000)),
  stalled("trickling PLAINTEXT connections", 3000, to("plaintext"), frameStart(600), {
    trickles: true,
  }),
  stalled("connections without ACLs that stall after 400 KB", 300, asGuest, frameStart(400_000)),
  stalled("silent controller connections", 3000, to("controller"), frameStart(4)),
  httpFlood(6, 64 * 1024 * 1024),
  httpFlood(200, 64 * 1024 * 1024),
  stalled("HTTP connections with incomplete headers", 1200, to("http"), utf8("GET / HTTP/1.1\r\n")),
  pipelinedHttp,
  stalled("gRPC connections with an incomplete preface", 1200, to("grpc"), utf8("PRI * HTTP/2.0")),
  anonymousGrpc,
  saslFlood("wrong PLAIN passwords", "PLAIN", () => "\0admin\0wrong"),
  saslFlood("wrong SCRAM passwords", "SCRAM-SHA-512", () => "n,,n=admin,r=nonce"),
  saslFlood("400 KB PLAIN user names", "PLAIN", () => `\0${longName()}\0wrong`),
  saslFlood("400 KB SCRAM user names", "SCRAM-SHA-512", () => `n,,n=${longName()},r=nonce`),
  {
    name: "500 clients that repeat TLS handshakes",
    run: ({ tls }) =>
      flood(500, FLOOD_MS, async () => {
        using socket = await connectTls(tls);
        await socket.handshake();
      }),
  },
  stalled("stalled TLS handshakes", 3000, to("tls"), Uint8Array.of(22, 3, 1, 0, 200)),
  stalled("TLS handshakes that stall after the first message", 3000, to("tls"), CLIENT_HELLO),
  lateHandshakes,
  ...LIMIT_CASES,
];
