import { generateKeyPairSync, sign } from "node:crypto";
import { assertEquals } from "../testing/assert.ts";
import { parseJwks, verifyJwt } from "./jwt.ts";

function base64url(bytes: Uint8Array): string {
  return bytes.toBase64({ alphabet: "base64url", omitPadding: true });
}

Deno.test("verifyJwt() does not replace an escaped claim name with an earlier name", async () => {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const keys = parseJwks(JSON.stringify({ keys: [publicKey.export({ format: "jwk" })] }), "any");
  const encoder = new TextEncoder();
  const signed = ['{"alg":"EdDSA"}', String.raw`{"sub":"ü","x\/roles":["r"]}`]
    .map((part) => base64url(encoder.encode(part))).join(".");
  const token = `${signed}.${base64url(sign(null, encoder.encode(signed), privateKey))}`;
  // V8 confuses names only while an object with the earlier name is alive.
  const earlier = JSON.parse(String.raw`{"sub":"ü","x\\/role":["r"]}`);
  const { claims } = await verifyJwt(token, keys, 0, 0);
  assertEquals(claims, { sub: earlier.sub, "x/roles": ["r"] });
});
