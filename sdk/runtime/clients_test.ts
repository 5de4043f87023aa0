import { assertThrows } from "../../lib/testing/assert.ts";
import { certificate } from "../../lib/testing/certificates.ts";
import { clientFactory } from "./clients.ts";

const VALID = {
  tls: { ca: "a", cert: "b", key: "c", passphrase: "d", servername: "e" },
  sasl: { mechanism: "PLAIN", username: "u", password: "p" },
} as const;

Deno.test("clientFactory() rejects every blank or unknown TLS and SASL option", () => {
  clientFactory(VALID, "test");
  for (const [group, options] of Object.entries(VALID)) {
    const create = (value: unknown) => () => clientFactory({ [group]: value }, "test");
    assertThrows(create({ ...options, ssl: true }), TypeError, 'Unknown option "ssl"');
    for (const blank of ["", " \n"]) {
      assertThrows(create(blank), TypeError, group);
      for (const name of Object.keys(options)) {
        assertThrows(create({ ...options, [name]: blank }), TypeError, `${group}.${name}`);
      }
    }
  }
});

Deno.test("clientFactory() accepts only the passphrase that decrypts the key", () => {
  const { pem: cert, privateKey } = certificate({ name: "client" });
  const encryption = { cipher: "aes-256-cbc", passphrase: "secret" };
  const key = privateKey.export({ type: "pkcs8", format: "pem", ...encryption }) as string;
  const create = (passphrase: string) => clientFactory({ tls: { cert, key, passphrase } }, "test");
  create("secret");
  assertThrows(() => create("other"), TypeError, "check tls.passphrase");
});
