import { BrokerConfig } from "../../config/broker_config.ts";
import { ListenerConfig } from "../../config/listener_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { certificate } from "../../lib/testing/certificates.ts";
import { testdataPath } from "../../lib/testing/testdata.ts";
import { ENGINES, exchange, sendingPassword } from "../../lib/testing/tls_exchange.ts";
import { secureAsClient } from "../../lib/tls/tls_client.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { readClientTls, readTlsSettings } from "./settings.ts";

type Configs = Record<string, string>;

function sourceOf(configs: Configs) {
  const entries = Object.entries({
    "ssl.keystore.location": testdataPath("tls/server.pem"),
    "ssl.truststore.location": testdataPath("tls/ca.crt"),
    ...configs,
  });
  const config = ListenerConfig.of(new BrokerConfig(new Map(entries)), "SSL");
  return { config, files: systemFiles, clientAuth: "required" } as const;
}

const versions = (list: string) => ({ "ssl.enabled.protocols": list });
const suites = (list: string) => ({ "ssl.cipher.suites": list });

const AES_256 = "TLS_AES_256_GCM_SHA384";
const CHACHA = "TLS_CHACHA20_POLY1305_SHA256";
const OLD_AES_128 = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256";
const OLD_AES_256 = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384";

/** The configurations of two sides, and whether they can connect. */
const PAIRS: readonly [Configs, Configs, boolean | "OpenSSL"][] = [
  [versions("TLSv1.3"), versions("TLSv1.2"), false],
  [versions("TLSv1.2,TLSv1.1"), {}, true],
  [suites(AES_256), suites(CHACHA), false],
  [suites(OLD_AES_256), suites(OLD_AES_128), false],
  [suites(AES_256), versions("TLSv1.2"), false],
  [suites(OLD_AES_256), versions("TLSv1.3"), false],
  [suites(`TLS_RSA_WITH_AES_128_CBC_SHA,${OLD_AES_256}`), {}, true],
  // The runtime always chooses AES-256, so the connection fails closed.
  [suites(CHACHA), {}, "OpenSSL"],
  [suites(OLD_AES_128), {}, "OpenSSL"],
];

for (const engine of ENGINES) {
  Deno.test(`ssl.*: versions and cipher suites restrict both sides (${engine.name})`, async () => {
    for (const [one, other, connects] of PAIRS) {
      for (const [serverConfigs, clientConfigs] of [[one, other], [other, one]]) {
        const server = await readTlsSettings(sourceOf(serverConfigs));
        const client = await readClientTls(sourceOf(clientConfigs));
        const result = await exchange(
          server,
          engine.server(server),
          sendingPassword((socket) => secureAsClient(socket, "localhost", client, engine.client)),
        );
        assertEquals(
          result.received > 0,
          connects === true || connects === engine.name,
          JSON.stringify([serverConfigs, clientConfigs, result.clientError, result.serverError]),
        );
      }
    }
  });
}

Deno.test("ssl.*: settings that cannot be honored are rejected for listeners and clients", async () => {
  const invalid: [Configs, string][] = [
    [versions("TLSv1.1"), "ssl.enabled.protocols"],
    [suites("TLS_RSA_WITH_AES_128_CBC_SHA"), "add one of"],
    [{ ...suites(OLD_AES_128), ...versions("TLSv1.3") }, "supported with TLSv1.3"],
    [{ "listener.name.ssl.ssl.truststore.certificates": "x" }, "set only one of them"],
  ];
  for (const [configs, message] of invalid) {
    await assertRejects(() => readTlsSettings(sourceOf(configs)), ConfigError, message);
    await assertRejects(() => readClientTls(sourceOf(configs)), ConfigError, message);
  }
});

Deno.test("ssl.keystore.location: a directory with tls.key and tls.crt is read at each load", async () => {
  await using directory = await TemporaryDirectory.create();
  const source = sourceOf({ "ssl.keystore.location": directory.path });
  await assertRejects(() => readTlsSettings(source), ConfigError, "cannot read");
  for (const { key, pem } of [certificate({ name: "old" }), certificate({ name: "renewed" })]) {
    await Deno.writeTextFile(directory.join("tls.key"), key.trim());
    await Deno.writeTextFile(directory.join("tls.crt"), pem);
    assertEquals((await readTlsSettings(source)).certificates.trim(), pem.trim());
  }
});
