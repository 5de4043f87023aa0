import { assertEquals } from "../../lib/testing/assert.ts";
import {
  clientKeyOf,
  createScramCredential,
  digest,
  hmac,
  saltPassword,
  SCRAM_SHA_256,
  xor,
} from "./scram_keys.ts";

Deno.test("scram keys: match the example in RFC 7677", async () => {
  const salt = Uint8Array.fromBase64("W22ZaJ0SNY7soEsUEjb6gQ==");
  const nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
  const signed = `n=user,r=rOprNGfwEbeRWgbNEkqO,r=${nonce},s=${salt.toBase64()},i=4096,` +
    `c=biws,r=${nonce}`;
  const salted = await saltPassword(SCRAM_SHA_256, "pencil", salt, 4096);
  const clientKey = clientKeyOf(SCRAM_SHA_256, salted);
  const { storedKey, serverKey } = await createScramCredential(SCRAM_SHA_256, "pencil", salt);
  assertEquals(storedKey, digest(SCRAM_SHA_256, clientKey));
  const proof = xor(clientKey, hmac(SCRAM_SHA_256, storedKey, signed));
  assertEquals(proof.toBase64(), "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
  const signature = hmac(SCRAM_SHA_256, serverKey, signed).toBase64();
  assertEquals(signature, "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
});
