import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { readTestBytes, readTestText } from "../../lib/testing/testdata.ts";
import {
  identityFromPem,
  readIdentity,
  readTrusted,
  type Store,
  type StoreType,
} from "./stores.ts";
import { subjectOf } from "./subject.ts";

const PASSWORD = "changeit";

const subjects = (certificates: readonly string[]) =>
  certificates.map((pem) => subjectOf(Uint8Array.fromBase64(pem.replace(/-----[^-]+-----/g, ""))));

async function storeOf(type: StoreType, file: string, password: string | null): Promise<Store> {
  return { type, content: await readTestBytes(`tls/${file}`), password };
}

Deno.test("keystores: PEM, PKCS12 and JKS yield the same key and certificate", async () => {
  const fromPem = await readIdentity(await storeOf("PEM", "server.pem", null), null);
  assertEquals(subjects(fromPem.certificates), ["CN=localhost,O=Test"]);
  for (const [type, file] of [["PKCS12", "server.p12"], ["JKS", "server.jks"]] as const) {
    const { key, certificates } = await readIdentity(await storeOf(type, file, PASSWORD), PASSWORD);
    assertEquals(subjects(certificates), ["CN=localhost,O=Test", "CN=Test CA,O=Test"]);
    assertEquals(key, fromPem.key);
    const wrong = await storeOf(type, file, "x");
    await assertRejects(() => readIdentity(wrong, "x"), SyntaxError, "password");
  }
});

Deno.test("keystores: an encrypted key requires its password", async () => {
  const key = await readTestBytes("tls/server.encrypted.key");
  const certificate = await readTestBytes("tls/server.crt");
  const store = { type: "PEM", content: new Uint8Array([...key, ...certificate]) } as const;
  const opened = await readIdentity({ ...store, password: null }, PASSWORD);
  assertEquals(subjects(opened.certificates), ["CN=localhost,O=Test"]);
  for (const wrong of [null, "x"]) {
    await assertRejects(() => readIdentity({ ...store, password: null }, wrong), SyntaxError);
  }
});

Deno.test("keystores: a certificate for a different key is rejected", async () => {
  const pem = await readTestBytes("tls/server.encrypted.key");
  const other = await readTestBytes("tls/server2.pem");
  const content = new Uint8Array([...pem, ...other]);
  const store = { type: "PEM", content, password: null } as const;
  await assertRejects(
    () => readIdentity(store, PASSWORD),
    SyntaxError,
    "does not match its private key",
  );
});

Deno.test("truststores: certificates are read from PEM, PKCS12 and JKS", async () => {
  for (const [type, file] of [["PEM", "ca.crt"], ["PKCS12", "trust.p12"], ["JKS", "trust.jks"]]) {
    const store = await storeOf(type as StoreType, file, type === "PEM" ? null : PASSWORD);
    assertEquals(subjects(await readTrusted(store)), ["CN=Test CA,O=Test"]);
  }
});

Deno.test("subjectOf() formats a distinguished name as Java does", async () => {
  const { certificates } = await readIdentity(await storeOf("PEM", "alice.pem", null), null);
  assertEquals(subjects(certificates), [
    "CN=alice,1.2.840.113549.1.9.1=#1603614062,OU=Sales\\, North,O=Test",
  ]);
});

const SERVER_PEM = await readTestText("tls/server.pem");
const SERVER_CRT = await readTestText("tls/server.crt");
const SERVER_KEY = (await readIdentity(await storeOf("PEM", "server.pem", null), null)).key;
const CHAIN = ["CN=localhost,O=Test", "CN=Test CA,O=Test"];

/** The files that stores/generate.sh creates, with the default of ssl.keystore.type. */
const generated = (file: string, password: string | null = PASSWORD) =>
  storeOf("JKS", `stores/${file}`, password);

Deno.test("keystores: the content decides the format, and only the key's own chain is used", async () => {
  const stores = [
    // It also has an unrelated certificate, a secret key and a second private key.
    await generated("keytool.jks"),
    await generated("legacy.p12"),
    await generated("no-mac.p12", null),
    await generated("empty-password.p12", null),
    await generated("non-ascii.p12", "pässwörd"),
    await generated("non-ascii-legacy.p12", "pässwörd"),
    await generated("bag-attributes.pem", null),
    await storeOf("PKCS12", "server.jks", PASSWORD),
  ];
  for (const store of stores) {
    const { key, certificates } = await readIdentity(store, null);
    assertEquals([key, subjects(certificates)], [SERVER_KEY, CHAIN]);
  }
});

Deno.test("keystores: a PKCS12 chain includes an issuer whose name is encoded differently", async () => {
  const { certificates } = await readIdentity(await generated("issuer-case.p12"), null);
  assertEquals(subjects(certificates), ["CN=own", "CN=ca"]);
});

Deno.test("keystores: PKCS12 may have indefinite lengths", async () => {
  const store = await generated("legacy.p12");
  const content = Uint8Array.of(0x30, 0x80, ...store.content.subarray(4), 0, 0);
  assertEquals((await readIdentity({ ...store, content }, null)).key, SERVER_KEY);
});

Deno.test("truststores: keytool's default format, no password, and a keystore as truststore", async () => {
  const trusted = async (store: Promise<Store>) => subjects(await readTrusted(await store));
  assertEquals(await trusted(generated("keytool-trust.jks")), [CHAIN[1]]);
  assertEquals(await trusted(generated("plain-certificates.p12", null)), CHAIN);
  assertEquals(await trusted(generated("key-password.jks")), ["CN=own"]);
  await assertRejects(
    () => trusted(generated("keytool-trust.jks", null)),
    SyntaxError,
    "password is not set",
  );
});

Deno.test("keystores: encrypted PKCS #8 keys open with their password only", async () => {
  const sha1 = ["3DES", "2DES", "RC2-40", "RC2-128", "RC4-40", "RC4-128"].map((name) =>
    `pbe-SHA1-${name}`
  );
  for (
    const name of [...sha1, "pbe-MD5-DES", "pbes2-3des", "pbes2-sha1", "pbes2-sha512", "scrypt"]
  ) {
    const key = await readTestText(`tls/stores/${name}.key`);
    assertEquals((await identityFromPem(key, SERVER_CRT, PASSWORD)).key, SERVER_KEY, name);
    await assertRejects(() => identityFromPem(key, SERVER_CRT, "x"), SyntaxError, "incorrect");
  }
});

Deno.test("keystores: PEM may have a byte order mark, CRLF, indentation or no line breaks", async () => {
  const texts = ["\r\n", "\n    ", " ", ""].map((end) =>
    `\ufeff${SERVER_PEM.replaceAll("\n", end)}`
  );
  const utf16 = new Uint8Array(Uint16Array.from(texts[0], (unit) => unit.charCodeAt(0)).buffer);
  for (const content of [...texts.map((text) => new TextEncoder().encode(text)), utf16]) {
    const identity = await readIdentity({ type: "PEM", content, password: null }, null);
    assertEquals(identity, { key: SERVER_KEY, certificates: [SERVER_CRT] });
  }
});

Deno.test("keystores: errors name the actual problem", async () => {
  const expected = {
    "traditional.key": "traditional format, which is not supported; convert it with: openssl pkcs8",
    "camellia.key": "algorithm is not supported",
    "server.jceks": "JCEKS is not supported",
    "ca.der": "if it is DER, convert it",
    "key-password.jks": "incorrect key password",
    "keytool-trust.jks": "it has no private key",
    "non-ascii.p12": "incorrect store password",
  };
  for (const [file, message] of Object.entries(expected)) {
    await assertRejects(
      async () => await readIdentity(await generated(file), PASSWORD),
      SyntaxError,
      message,
    );
  }
  await readIdentity(await generated("key-password.jks"), "other-password");
});

Deno.test("keystores: a truncated file is a SyntaxError, wherever it ends", async () => {
  for (const file of ["server.jks", "server.p12", "server.pem"]) {
    const store = await storeOf("JKS", file, null);
    for (let length = 0; length < store.content.length - 40; length += 37) {
      const content = store.content.subarray(0, length);
      await assertRejects(() => readIdentity({ ...store, content }, PASSWORD), SyntaxError);
    }
  }
});
