import { once } from "node:events";
import { connect } from "node:tls";
import { assert, assertEquals, assertMatch } from "../testing/assert.ts";
import { httpRequest } from "../net/http_client.ts";
import { permissiveLibssl } from "../testing/permissive_libssl.ts";
import { type CertificateCase, certificateCases } from "../testing/certificate_cases.ts";
import { altNames, certificate } from "../testing/certificates.ts";
import {
  ENGINES,
  type Exchange,
  exchange,
  sendingPassword,
  serverSettings,
} from "../testing/tls_exchange.ts";
import { libssl } from "./libssl.ts";
import { OpensslTls } from "./openssl_tls.ts";
import { opensslTlsClient, secureAsClient } from "./tls_client.ts";
import type { TlsEngine, TlsSettings } from "./tls_settings.ts";
import { streamOver, TlsSocket } from "./tls_stream.ts";

const SERVER_CASES = certificateCases("server");
const CLIENT_CASES = certificateCases("client");

/** Only OpenSSL can be made to present invalid certificates, so the peer needs it. */
const test = (name: string, fn: () => Promise<void>) =>
  Deno.test({ name, ignore: libssl() === null, fn });

/** Runs a client against a server that presents the certificate of a case. */
function connectTo(
  { key, certificates, hasWrongKey }: CertificateCase,
  client: (port: number) => Promise<unknown>,
  maxVersion: TlsSettings["maxVersion"] = "TLSv1.3",
): Promise<Exchange> {
  const settings = { ...serverSettings(key, certificates), maxVersion };
  return exchange(settings, new OpensslTls(permissiveLibssl(hasWrongKey), settings), client);
}

/**
 * Describes the cases with an unexpected outcome. A peer was accepted if data was exchanged with
 * it.
 */
async function unexpectedOutcomes(
  cases: readonly CertificateCase[],
  engine: string,
  run: (each: CertificateCase) => Promise<Exchange>,
): Promise<string[]> {
  const unexpected: string[] = [];
  for (const each of cases) {
    const { received, clientError, serverError } = await run(each);
    const isExpected = each.isValid && (engine === "OpenSSL" || !each.needsOpenssl);
    if (received > 0 && !isExpected) unexpected.push(`${each.name}: accepted`);
    if (received === 0 && isExpected) {
      unexpected.push(`${each.name}: ${clientError}; ${serverError}`);
    }
  }
  return unexpected;
}

const server = certificate({ name: "localhost", extensions: [altNames("localhost")] });

for (const engine of ENGINES) {
  const clientFor = ({ truststore, host = "localhost" }: CertificateCase, checksHost = true) => {
    const settings = { authorities: truststore, identity: null, checksHost };
    return sendingPassword((socket) => secureAsClient(socket, host, settings, engine.client));
  };

  /** Runs a server against a client that presents the certificate of a case. */
  const accept = (
    each: CertificateCase,
    overrides: Partial<TlsSettings>,
    readBytesMax = Infinity,
  ) => {
    const settings = {
      ...serverSettings(server.key, server.pem),
      clientAuthorities: each.truststore,
      ...overrides,
    };
    const clientSettings = { authorities: server.pem, identity: each, checksHost: true };
    const permissive = opensslTlsClient(permissiveLibssl(each.hasWrongKey));
    const client = sendingPassword((socket) =>
      secureAsClient(socket, "localhost", clientSettings, permissive)
    );
    const inner = engine.server(settings);
    const handshake: TlsEngine["handshake"] = (socket, hello) => {
      const read = socket.read.bind(socket);
      socket.read = (target) => read(target.subarray(0, readBytesMax));
      return inner.handshake(socket, hello);
    };
    return exchange(settings, { renew() {}, handshake }, client);
  };

  test(`tls server: accepts a valid chain that arrives in small chunks (${engine.name})`, async () => {
    const cases = CLIENT_CASES.filter(({ isValid }) => isValid);
    const run = (each: CertificateCase) => accept(each, { requiresCertificate: true }, 64);
    assertEquals(await unexpectedOutcomes(cases, engine.name, run), []);
  });

  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
    const variant = `(${engine.name}, ${maxVersion})`;

    test(`tls client: sends data only to a server with a valid certificate ${variant}`, async () => {
      const run = (each: CertificateCase) => connectTo(each, clientFor(each), maxVersion);
      assertEquals(await unexpectedOutcomes(SERVER_CASES, engine.name, run), []);
    });

    test(`tls server: reads data only from a client with a valid certificate ${variant}`, async () => {
      const run = (each: CertificateCase) =>
        accept(each, { maxVersion, requiresCertificate: true });
      assertEquals(await unexpectedOutcomes(CLIENT_CASES, engine.name, run), []);
    });
  }

  test(`tls client: verifies the chain even without the host check (${engine.name})`, async () => {
    const cases = SERVER_CASES.filter(({ host }) => host === undefined)
      .map((each) => ({ ...each, host: "other.test" }));
    const run = (each: CertificateCase) => connectTo(each, clientFor(each, false));
    assertEquals(await unexpectedOutcomes(cases, engine.name, run), []);
  });

  test(`tls client: skipsVerification accepts an untrusted certificate (${engine.name})`, async () => {
    const settings = {
      authorities: null,
      identity: null,
      checksHost: false,
      skipsVerification: true,
    };
    const cases = SERVER_CASES.filter(({ isValid }) => isValid)
      .map((each) => ({ ...each, needsOpenssl: false }));
    const client = sendingPassword((socket) =>
      secureAsClient(socket, "other.test", settings, engine.client)
    );
    assertEquals(
      await unexpectedOutcomes(cases, engine.name, (each) => connectTo(each, client)),
      [],
    );
  });

  test(`tls server: an optional certificate is trusted only if it is valid (${engine.name})`, async () => {
    const run = async (each: CertificateCase) => {
      const result = await accept(each, { requiresCertificate: false });
      return result.peer?.isTrusted ? result : { ...result, received: 0 };
    };
    assertEquals(await unexpectedOutcomes(CLIENT_CASES, engine.name, run), []);
  });

  test(`tls client: errors name the reason and the fix (${engine.name})`, async () => {
    const expected: Record<string, RegExp> = {
      "unknown CA": /certificate is rejected: .*add its CA to the truststore/,
      "expired version 3": /certificate is rejected: .*has expired/,
      "wrong host": /certificate is rejected: .*alternative names/,
      ...engine.name === "runtime" ? { "version 1": /install libssl, or reissue/ } : {},
    };
    for (const [name, pattern] of Object.entries(expected)) {
      const each = SERVER_CASES.find((other) => other.name === name)!;
      assertMatch((await connectTo(each, clientFor(each))).clientError!, pattern);
    }
  });
}

const LOOPBACK_CASES = SERVER_CASES.filter(({ host = "localhost" }) => host === "localhost");

test("https client: sends a request only to a server with a valid certificate", async () => {
  const run = (each: CertificateCase) =>
    connectTo(
      each,
      (port) => httpRequest(`https://localhost:${port}`, { truststore: each.truststore }),
    );
  assertEquals(await unexpectedOutcomes(LOOPBACK_CASES, "OpenSSL", run), []);
});

test("node:tls still accepts invalid certificates, so the fallback checks are needed", async () => {
  const isAccepted = async (each: CertificateCase): Promise<boolean> => {
    const client = sendingPassword(async (socket) => {
      const tls = connect({
        socket: streamOver(socket),
        host: each.host ?? "localhost",
        ca: each.truststore,
      });
      await once(tls, "secureConnect");
      return new TlsSocket(tls, socket, {
        certificate: tls.getPeerCertificate().raw,
        isTrusted: true,
      });
    });
    return (await connectTo(each, client)).received > 0;
  };
  const accepted: CertificateCase[] = [];
  for (const each of SERVER_CASES) if (await isAccepted(each)) accepted.push(each);
  // These two cases prove that the client connects, and that its verification is on.
  const names = accepted.map(({ name }) => name);
  assertEquals([names.includes("version 3"), names.includes("unknown CA")], [true, false]);
  assert(
    accepted.some(({ isValid }) => !isValid),
    "Deno now rejects every invalid certificate; remove the fallback checks (docs/internals/upgrading-deno.md)",
  );
});
