import { connect as connectTls } from "node:tls";
import { assert, assertEquals, assertRejects } from "../testing/assert.ts";
import { type Clock, inLaterTurn, systemClock } from "../async/clock.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import type { Socket } from "../net/sockets.ts";
import { readTestText } from "../testing/testdata.ts";
import { type Libssl, libssl } from "./libssl.ts";
import { OpensslTls, opensslTls } from "./openssl_tls.ts";
import { RuntimeTls } from "./runtime_tls.ts";
import { TlsServer } from "./tls_server.ts";
import { type SecuredSocket, type TlsEngine, TlsError, type TlsSettings } from "./tls_settings.ts";
import { Deadline } from "../testing/wait.ts";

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

/** Whatever does the handshakes, clients see the same. */
const ENGINES: Readonly<Record<string, (settings: TlsSettings) => TlsEngine | null>> = {
  OpenSSL: opensslTls,
  runtime: (settings) => new RuntimeTls(settings, systemClock),
};

type Open = (settings?: Partial<TlsSettings>) => Listening;

/** Tests each engine that there is on this machine. */
function test(name: string, run: (open: Open) => Promise<void>): void {
  for (const [engine, make] of Object.entries(ENGINES)) {
    Deno.test({
      name: `tls server: ${name} (${engine})`,
      ignore: make(SETTINGS) === null,
      fn: () =>
        run((more) => {
          const settings = { ...SETTINGS, ...more };
          return new Listening(settings, make(settings)!);
        }),
    });
  }
}

/** A listener whose connections get TLS. */
class Listening implements Disposable {
  private readonly listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  readonly server: TlsServer;

  constructor(settings: TlsSettings, engine?: TlsEngine) {
    this.server = new TlsServer(settings, systemClock, [], engine);
  }

  get port(): number {
    return this.listener.addr.port;
  }

  async accept(): Promise<SecuredSocket> {
    return await this.server.secure(await this.listener.accept());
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
    if (read === null) throw new Error(`${at} bytes of ${bytes}`);
    at += read;
  }
  return all;
}

test("what is sent arrives, both ways, in pieces of all sizes", async (open) => {
  using listening = open();
  const [socket, client] = await Promise.all([listening.accept(), listening.connect()]);
  const sent = new Uint8Array(300_000).map((_, i) => i * 7);
  const send = async (to: Pick<SecuredSocket, "write">) => {
    for (let at = 0, size = 1; at < sent.length; size = size * 3 + 1) {
      const piece = sent.subarray(at, at + size);
      for (let done = 0; done < piece.length;) done += await to.write(piece.subarray(done));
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

test("a client is known by its certificate, if it shows one", async (open) => {
  using listening = open({ clientAuthorities: authority });
  const cases = [["alice", true], ["stranger", false], [null, null]] as const;
  for (const [name, isTrusted] of cases) {
    const own = name === null ? undefined : await readTestText(`tls/${name}.pem`);
    const client = connectTls({
      host: "127.0.0.1",
      port: listening.port,
      servername: "localhost",
      ca: authority,
      key: own,
      cert: own,
    });
    client.on("error", () => {});
    const socket = await listening.accept();
    assertEquals(socket.peer?.isTrusted ?? null, isTrusted);
    socket.close();
    const closed = new Promise((resolve) => client.once("close", resolve));
    client.destroy();
    await closed;
  }
});

test("who speaks no TLS is told apart, and the next client is served", async (open) => {
  using listening = open();
  const plain = await Deno.connect({ hostname: "127.0.0.1", port: listening.port });
  await plain.write(new Uint8Array(20));
  await assertRejects(() => listening.accept(), TlsError, "without TLS");
  plain.close();
  const broken = await Deno.connect({ hostname: "127.0.0.1", port: listening.port });
  await broken.write(Uint8Array.of(22, 3, 1, 0, 4, 99, 0, 0, 0));
  await assertRejects(() => listening.accept(), TlsError);
  broken.close();
  const [socket, client] = await Promise.all([listening.accept(), listening.connect()]);
  socket.close();
  client.close();
});

test("another certificate counts for new connections, and old ones live on", async (open) => {
  using listening = open();
  const fingerprint = () =>
    new Promise<string>((resolve, reject) => {
      const options = { host: "127.0.0.1", port: listening.port, servername: "localhost" };
      const client = connectTls({ ...options, ca: authority }, () => {
        const { fingerprint256 } = client.getPeerCertificate();
        client.once("close", () => resolve(fingerprint256));
        client.destroy();
      });
      client.once("error", reject);
    });
  const [old, client] = await Promise.all([listening.accept(), listening.connect()]);
  const [first, socket] = await Promise.all([fingerprint(), listening.accept()]);
  socket.close();
  const other = await readTestText("tls/server2.pem");
  listening.server.renew({ ...SETTINGS, key: other, certificates: other });
  const [second, next] = await Promise.all([fingerprint(), listening.accept()]);
  next.close();
  assertEquals(first === second, false);
  await old.write(Uint8Array.of(5));
  assertEquals(await readAll(client, 1), Uint8Array.of(5));
  old.close();
  client.close();
});

test("a client that leaves during the handshake is not waited for", async (open) => {
  using listening = open();
  const accepted = assertRejects(() => listening.accept(), TlsError, "during the TLS handshake");
  const client = await Deno.connect({ hostname: "127.0.0.1", port: listening.port });
  // The head of a record, and not all that it announces.
  await client.write(new Uint8Array([22, 3, 1, 0, 200, 1, 0, 0, 196, 3, 3]));
  client.close();
  await accepted;
});

test("a client without a trusted certificate is refused where one is required", async (open) => {
  using listening = open({ clientAuthorities: authority, requiresCertificate: true });
  for (const name of ["stranger", null]) {
    const own = name === null ? undefined : await readTestText(`tls/${name}.pem`);
    const options = { host: "127.0.0.1", port: listening.port, servername: "localhost" };
    const client = connectTls({ ...options, ca: authority, key: own, cert: own });
    const closed = new Promise((resolve) => client.once("close", resolve));
    client.on("error", () => {});
    await assertRejects(() => listening.accept(), TlsError);
    await closed;
  }
});

test("who is trusted need not be a root: a client's own certificate is enough", async (open) => {
  const alice = await readTestText("tls/alice.pem");
  using listening = open({ clientAuthorities: alice, requiresCertificate: true });
  const options = { host: "127.0.0.1", port: listening.port, servername: "localhost" };
  const client = connectTls({ ...options, ca: authority, key: alice, cert: alice });
  const closed = new Promise((resolve) => client.once("close", resolve));
  client.on("error", () => {});
  try {
    const socket = await listening.accept();
    assertEquals(socket.peer?.isTrusted, true);
    socket.close();
  } finally {
    client.destroy();
    await closed;
  }
});

test("two authorities may have the same name, as while one takes over from the other", async (open) => {
  const [older, newer] = (await readTestText("tls/renewed-ca.crt")).split(
    /(?<=END CERTIFICATE-----\n)/,
  );
  const carol = await readTestText("tls/carol.pem");
  for (const clientAuthorities of [older + newer, newer + older]) {
    using listening = open({ clientAuthorities, requiresCertificate: true });
    const options = { host: "127.0.0.1", port: listening.port, servername: "localhost" };
    const client = connectTls({ ...options, ca: authority, key: carol, cert: carol });
    const closed = new Promise((resolve) => client.once("close", resolve));
    client.on("error", () => {});
    try {
      const socket = await listening.accept();
      assertEquals(socket.peer?.isTrusted, true);
      socket.close();
    } finally {
      client.destroy();
      await closed;
    }
  }
});

Deno.test("tls server: the node's own certificate may be signed with SHA-1: clients judge that", async () => {
  const old = await readTestText("tls/sha1.pem");
  using listening = new Listening({ ...SETTINGS, key: old, certificates: old });
  const options = { host: "127.0.0.1", port: listening.port, servername: "localhost" };
  const client = connectTls({ ...options, rejectUnauthorized: false });
  const closed = new Promise((resolve) => client.once("close", resolve));
  const agreed = new Promise((resolve) => client.once("secureConnect", resolve));
  const socket = await listening.accept();
  await agreed;
  client.destroy();
  await closed;
  socket.close();
});

/** Writes records of 512 bytes, as clients with little memory ask for (RFC 6066). */
const withShortRecords = (library: Libssl): Libssl => ({
  ...library,
  SSL_write(ssl, bytes, length) {
    for (let at = 0; at < length; at += 512) {
      const piece = (bytes as Uint8Array<ArrayBuffer>).subarray(at, Math.min(at + 512, length));
      library.SSL_write(ssl, piece, piece.length);
    }
    return length;
  },
});

Deno.test({
  name: "tls server: all that is sent arrives in short records, too (OpenSSL)",
  ignore: libssl() === null,
  async fn() {
    using listening = new Listening(
      SETTINGS,
      new OpensslTls(withShortRecords(libssl()!), SETTINGS),
    );
    const [socket, client] = await Promise.all([listening.accept(), listening.connect()]);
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
  /** How many messages the engine has processed, and how long each takes. */
  messages = 0;
  messageMs = 0;
  private nowMs = 0;

  constructor(count: number) {
    const engine: TlsEngine = {
      renew() {},
      shake: async (socket, hello) => {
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
  async turn(): Promise<void> {
    this.clock.advance(0);
    for (let i = 0; i <= 2 * this.failures.length; i++) await new Promise<void>(inLaterTurn);
  }
}

Deno.test("tls server: stalled handshakes do not delay others, and time out", async () => {
  const clients = new StallingClients(300);
  await clients.turn();
  assertEquals(clients.messages, 300);
  clients.clock.advance(10_000);
  await Promise.all(clients.failures);
});

Deno.test("tls server: handshake messages that arrive together do not block the event loop", async () => {
  const clients = new StallingClients(50);
  const deadline = new Deadline("the handshake messages");
  for (; clients.messages < 50; deadline.check()) await clients.turn();
  clients.messageMs = 5;
  clients.secondMessages.resolve(1);
  await clients.turn();
  assert(clients.messages <= 55);
  for (; clients.messages < 100; deadline.check()) await clients.turn();
});
