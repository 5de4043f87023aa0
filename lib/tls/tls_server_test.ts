import { connect as connectTls } from "node:tls";
import { assert, assertEquals, assertRejects } from "../testing/assert.ts";
import { type Clock, inNextIteration, systemClock } from "../async/clock.ts";
import { concatenate } from "../bytes.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import type { Socket } from "../net/sockets.ts";
import { readTestText } from "../testing/testdata.ts";
import { type Libssl, libssl } from "./libssl.ts";
import { OpensslTls, opensslTls } from "./openssl_tls.ts";
import { RuntimeTls } from "./runtime_tls.ts";
import { TlsServer } from "./tls_server.ts";
import { type SecuredSocket, type TlsEngine, TlsError, type TlsSettings } from "./tls_settings.ts";
import { LoopDeadline } from "../testing/wait.ts";

const pem = await readTestText("tls/server.pem");
const authority = await readTestText("tls/ca.crt");
const SETTINGS: TlsSettings = {
  key: pem,
  certificates: pem,
  clientAuthorities: null,
  requiresCertificate: false,
  minVersion: "TLSv1.2",
  maxVersion: "TLSv1.3",
};

/** Clients must see the same behavior with either engine. */
const ENGINES: Readonly<Record<string, (settings: TlsSettings) => TlsEngine | null>> = {
  OpenSSL: opensslTls,
  runtime: (settings) => new RuntimeTls(settings, systemClock),
};

type Open = (settings?: Partial<TlsSettings>) => TestListener;

/** Registers a test for each engine that is available on this machine. */
function test(name: string, run: (open: Open) => Promise<void>): void {
  for (const [engine, createEngine] of Object.entries(ENGINES)) {
    Deno.test({
      name: `tls server: ${name} (${engine})`,
      ignore: createEngine(SETTINGS) === null,
      fn: () =>
        run((overrides) => {
          const settings = { ...SETTINGS, ...overrides };
          return new TestListener(settings, createEngine(settings)!);
        }),
    });
  }
}

/** A loopback listener that accepts TLS connections. */
class TestListener implements Disposable {
  private readonly listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  readonly server: TlsServer;

  constructor(settings: TlsSettings, engine?: TlsEngine) {
    this.server = new TlsServer(settings, systemClock, [], engine);
  }

  get port(): number {
    return this.listener.addr.port;
  }

  /** `prepare` can change how the TCP connection behaves. */
  async accept(prepare: (socket: Socket) => void = () => {}): Promise<SecuredSocket> {
    const socket = await this.listener.accept();
    prepare(socket);
    return await this.server.secure(socket);
  }

  connect(): Promise<Deno.TlsConn> {
    return Deno.connectTls({ hostname: "localhost", port: this.port, caCerts: [authority] });
  }

  [Symbol.dispose](): void {
    this.listener.close();
  }
}

async function readAll(socket: Pick<SecuredSocket, "read">, bytes: number): Promise<Uint8Array> {
  const all = new Uint8Array(bytes);
  for (let at = 0; at < bytes;) {
    const read = await socket.read(all.subarray(at));
    if (read === null) throw new Error(`the connection closed after ${at} of ${bytes} bytes`);
    at += read;
  }
  return all;
}

async function writeAll(socket: Pick<SecuredSocket, "write">, bytes: Uint8Array): Promise<void> {
  for (let at = 0; at < bytes.length;) at += await socket.write(bytes.subarray(at));
}

test("transfers data in both directions, in chunks of any size", async (open) => {
  using tlsListener = open();
  const [socket, client] = await Promise.all([tlsListener.accept(), tlsListener.connect()]);
  const sent = new Uint8Array(300_000).map((_, i) => i * 7);
  const send = async (to: Pick<SecuredSocket, "write">) => {
    for (let at = 0, size = 1; at < sent.length; size = size * 3 + 1) {
      await writeAll(to, sent.subarray(at, at + size));
      at += size;
    }
  };
  const [up] = await Promise.all([readAll(socket, sent.length), send(client)]);
  assertEquals(up, sent);
  const [down] = await Promise.all([readAll(client, sent.length), send(socket)]);
  assertEquals(down, sent);
  assertEquals(socket.peer, null);
  client.close();
  assertEquals(await socket.read(new Uint8Array(1)), null);
  socket.close();
});

test("reads records that arrive split at any position", async (open) => {
  using tlsListener = open();
  const limitReads = (socket: Socket) => {
    const read = socket.read.bind(socket);
    const sizes = [50, 1, 4, 3000, 2, 20_000, 700];
    let reads = 0;
    socket.read = (target) => read(target.subarray(0, sizes[reads++ % sizes.length]));
  };
  const [socket, client] = await Promise.all([
    tlsListener.accept(limitReads),
    tlsListener.connect(),
  ]);
  const sent = new Uint8Array(100_000).map((_, i) => i % 251);
  const receive = async () => {
    const parts: Uint8Array[] = [];
    while (parts.length < 100) parts.push(await readAll(socket, 1000));
    return concatenate(parts);
  };
  const [received] = await Promise.all([receive(), writeAll(client, sent)]);
  assertEquals(received.toHex(), sent.toHex());
  client.close();
  socket.close();
});

test("a blocked write keeps its data while other connections write", async (open) => {
  using tlsListener = open();
  let unblocked = Promise.resolve();
  const blockWrites = (socket: Socket) => {
    const write = socket.write.bind(socket);
    socket.write = (bytes) => unblocked.then(() => write(bytes));
  };
  const slow = await Promise.all([tlsListener.accept(blockWrites), tlsListener.connect()]);
  const fast = await Promise.all([tlsListener.accept(), tlsListener.connect()]);
  const transfer = async ([socket, client]: typeof slow, value: number) => {
    const sent = new Uint8Array(40_000).fill(value);
    const [received] = await Promise.all([readAll(client, sent.length), writeAll(socket, sent)]);
    assertEquals(received.toHex(), sent.toHex());
  };
  await transfer(slow, 1);
  const gate = Promise.withResolvers<void>();
  unblocked = gate.promise;
  const blocked = transfer(slow, 2);
  await transfer(fast, 3);
  gate.resolve();
  await blocked;
  for (const socket of [...slow, ...fast]) socket.close();
});

test("reports whether an optional client certificate is trusted", async (open) => {
  using tlsListener = open({ clientAuthorities: authority });
  const cases = [["alice", true], ["stranger", false], [null, null]] as const;
  for (const [name, isTrusted] of cases) {
    const clientPem = name === null ? undefined : await readTestText(`tls/${name}.pem`);
    const client = connectTls({
      host: "127.0.0.1",
      port: tlsListener.port,
      servername: "localhost",
      ca: authority,
      key: clientPem,
      cert: clientPem,
    });
    client.on("error", () => {});
    const socket = await tlsListener.accept();
    assertEquals(socket.peer?.isTrusted ?? null, isTrusted);
    socket.close();
    const closed = new Promise((resolve) => client.once("close", resolve));
    client.destroy();
    await closed;
  }
});

test("rejects plaintext and malformed handshakes, then serves the next client", async (open) => {
  using tlsListener = open();
  const plain = await Deno.connect({ hostname: "127.0.0.1", port: tlsListener.port });
  await plain.write(new Uint8Array(20));
  await assertRejects(() => tlsListener.accept(), TlsError, "plaintext client");
  plain.close();
  const broken = await Deno.connect({ hostname: "127.0.0.1", port: tlsListener.port });
  await broken.write(Uint8Array.of(22, 3, 1, 0, 4, 99, 0, 0, 0));
  await assertRejects(() => tlsListener.accept(), TlsError);
  broken.close();
  const [socket, client] = await Promise.all([tlsListener.accept(), tlsListener.connect()]);
  socket.close();
  client.close();
});

test("a renewed certificate applies to new connections, and existing ones stay open", async (open) => {
  using tlsListener = open();
  const fingerprint = () =>
    new Promise<string>((resolve, reject) => {
      const options = { host: "127.0.0.1", port: tlsListener.port, servername: "localhost" };
      const client = connectTls({ ...options, ca: authority }, () => {
        const { fingerprint256 } = client.getPeerCertificate();
        client.once("close", () => resolve(fingerprint256));
        client.destroy();
      });
      client.once("error", reject);
    });
  const [old, client] = await Promise.all([tlsListener.accept(), tlsListener.connect()]);
  const [first, socket] = await Promise.all([fingerprint(), tlsListener.accept()]);
  socket.close();
  const other = await readTestText("tls/server2.pem");
  tlsListener.server.renew({ ...SETTINGS, key: other, certificates: other });
  const [second, next] = await Promise.all([fingerprint(), tlsListener.accept()]);
  next.close();
  assertEquals(first === second, false);
  await old.write(Uint8Array.of(5));
  assertEquals(await readAll(client, 1), Uint8Array.of(5));
  old.close();
  client.close();
});

test("rejects if the client disconnects during the handshake", async (open) => {
  using tlsListener = open();
  const accepted = assertRejects(() => tlsListener.accept(), TlsError, "during the TLS handshake");
  const client = await Deno.connect({ hostname: "127.0.0.1", port: tlsListener.port });
  // A record header followed by less data than its length specifies.
  await client.write(new Uint8Array([22, 3, 1, 0, 200, 1, 0, 0, 196, 3, 3]));
  client.close();
  await accepted;
});

test("rejects a client without a trusted certificate if one is required", async (open) => {
  using tlsListener = open({ clientAuthorities: authority, requiresCertificate: true });
  for (const name of ["stranger", null]) {
    const clientPem = name === null ? undefined : await readTestText(`tls/${name}.pem`);
    const options = { host: "127.0.0.1", port: tlsListener.port, servername: "localhost" };
    const client = connectTls({ ...options, ca: authority, key: clientPem, cert: clientPem });
    const closed = new Promise((resolve) => client.once("close", resolve));
    client.on("error", () => {});
    await assertRejects(() => tlsListener.accept(), TlsError);
    await closed;
  }
});

test("accepts a client whose leaf certificate is in the truststore", async (open) => {
  const alice = await readTestText("tls/alice.pem");
  using tlsListener = open({ clientAuthorities: alice, requiresCertificate: true });
  const options = { host: "127.0.0.1", port: tlsListener.port, servername: "localhost" };
  const client = connectTls({ ...options, ca: authority, key: alice, cert: alice });
  const closed = new Promise((resolve) => client.once("close", resolve));
  client.on("error", () => {});
  try {
    const socket = await tlsListener.accept();
    assertEquals(socket.peer?.isTrusted, true);
    socket.close();
  } finally {
    client.destroy();
    await closed;
  }
});

test("accepts two CAs with the same name, as during a CA rotation", async (open) => {
  const [older, newer] = (await readTestText("tls/renewed-ca.crt")).split(
    /(?<=END CERTIFICATE-----\n)/,
  );
  const carol = await readTestText("tls/carol.pem");
  for (const clientAuthorities of [older + newer, newer + older]) {
    using tlsListener = open({ clientAuthorities, requiresCertificate: true });
    const options = { host: "127.0.0.1", port: tlsListener.port, servername: "localhost" };
    const client = connectTls({ ...options, ca: authority, key: carol, cert: carol });
    const closed = new Promise((resolve) => client.once("close", resolve));
    client.on("error", () => {});
    try {
      const socket = await tlsListener.accept();
      assertEquals(socket.peer?.isTrusted, true);
      socket.close();
    } finally {
      client.destroy();
      await closed;
    }
  }
});

Deno.test("tls server: presents a certificate that is signed with SHA-1, leaving the decision to clients", async () => {
  const old = await readTestText("tls/sha1.pem");
  using tlsListener = new TestListener({ ...SETTINGS, key: old, certificates: old });
  const options = { host: "127.0.0.1", port: tlsListener.port, servername: "localhost" };
  const client = connectTls({ ...options, rejectUnauthorized: false });
  const closed = new Promise((resolve) => client.once("close", resolve));
  const connected = new Promise((resolve) => client.once("secureConnect", resolve));
  const socket = await tlsListener.accept();
  await connected;
  client.destroy();
  await closed;
  socket.close();
});

/** Writes 512-byte records, as memory-constrained clients request (RFC 6066). */
const withShortRecords = (library: Libssl): Libssl => ({
  ...library,
  SSL_write(ssl, bytes, length) {
    for (let at = 0; at < length; at += 512) {
      const chunk = (bytes as Uint8Array<ArrayBuffer>).subarray(at, Math.min(at + 512, length));
      library.SSL_write(ssl, chunk, chunk.length);
    }
    return length;
  },
});

Deno.test({
  name: "tls server: sends all data even if records are short (OpenSSL)",
  ignore: libssl() === null,
  async fn() {
    using tlsListener = new TestListener(
      SETTINGS,
      new OpensslTls(withShortRecords(libssl()!), SETTINGS),
    );
    const [socket, client] = await Promise.all([tlsListener.accept(), tlsListener.connect()]);
    const sent = new Uint8Array(100_000).map((_, i) => i * 7);
    const written = socket.write(sent);
    const received = readAll(client, sent.length);
    assertEquals(await written, sent.length);
    socket.close();
    assertEquals(await received, sent);
    client.close();
  },
});

/** Handshakes with an engine that reads a second message, after which its client stalls. */
class StallingClients {
  readonly clock = new ManualClock();
  readonly secondMessages = Promise.withResolvers<number>();
  readonly failures: Promise<unknown>[] = [];
  /** The number of messages that the engine has processed, and the time that each takes. */
  messages = 0;
  messageMs = 0;
  private nowMs = 0;

  constructor(count: number) {
    const engine: TlsEngine = {
      renew() {},
      handshake: async (socket, hello) => {
        this.process();
        await socket.read(hello);
        this.process();
        return new Promise(() => {});
      },
    };
    const clock: Clock = {
      now: () => 0,
      monotonic: () => this.nowMs,
      schedule: (ms, run) => this.clock.schedule(ms, run),
    };
    const server = new TlsServer(SETTINGS, clock, [], engine);
    for (let i = 0; i < count; i++) {
      let reads = 0;
      const read = (target: Uint8Array) => {
        target[0] = 22;
        return reads++ === 0 ? Promise.resolve(1) : this.secondMessages.promise;
      };
      const socket = { read, close() {} } as unknown as Socket;
      this.failures.push(assertRejects(() => server.secure(socket), TlsError));
    }
  }

  private process(): void {
    this.messages++;
    this.nowMs += this.messageMs;
  }

  /** Runs one event loop iteration of the manual clock. */
  async iterate(): Promise<void> {
    this.clock.advance(0);
    for (let i = 0; i <= 2 * this.failures.length; i++) await new Promise<void>(inNextIteration);
  }
}

Deno.test("tls server: stalled handshakes do not delay others, and time out", async () => {
  const clients = new StallingClients(300);
  await clients.iterate();
  assertEquals(clients.messages, 300);
  clients.clock.advance(29_000);
  assertEquals(await Promise.race([...clients.failures, clients.iterate()]), undefined);
  clients.clock.advance(1_000);
  await Promise.all(clients.failures);
});

Deno.test("tls server: handshake messages that arrive together do not block the event loop", async () => {
  const clients = new StallingClients(50);
  const deadline = new LoopDeadline("the handshake messages");
  for (; clients.messages < 50; deadline.check()) await clients.iterate();
  clients.messageMs = 5;
  clients.secondMessages.resolve(1);
  await clients.iterate();
  assert(clients.messages <= 55);
  for (; clients.messages < 100; deadline.check()) await clients.iterate();
});
