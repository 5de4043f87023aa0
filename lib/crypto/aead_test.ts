import { type Aead, AEAD_TAG_BYTES, opensslCipher, runtimeCipher } from "./aead.ts";
import { assert, assertEquals } from "../testing/assert.ts";

const hex = (text: string) => Uint8Array.fromHex(text.replaceAll(" ", ""));
const ciphers = [runtimeCipher, opensslCipher()].filter((each) => each !== null);

interface Vector {
  readonly aead: Aead;
  readonly key: string;
  readonly nonce: string;
  readonly associated: string;
  readonly text: string;
  readonly sealed: string;
}

const VECTORS: readonly Vector[] = [
  { // McGrew and Viega, "The Galois/Counter Mode of Operation", test case 16.
    aead: "aes-256-gcm",
    key: "feffe9928665731c6d6a8f9467308308feffe9928665731c6d6a8f9467308308",
    nonce: "cafebabefacedbaddecaf888",
    associated: "feedfacedeadbeeffeedfacedeadbeefabaddad2",
    text: "d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318a72" +
      "1c3c0c95956809532fcf0e2449a6b525b16aedf5aa0de657ba637b39",
    sealed: "522dc1f099567d07f47f37a32a84427d643a8cdcbfe5c0c97598a2bd2555d1aa" +
      "8cb08e48590dbb3da7b08b1056828838c5f61e6393ba7a0abcc9f662" +
      "76fc6ece0f4e1768cddf8853bb2d551b",
  },
  { // RFC 8439, section 2.8.2.
    aead: "chacha20-poly1305",
    key: "808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9f",
    nonce: "070000004041424344454647",
    associated: "50515253c0c1c2c3c4c5c6c7",
    text: new TextEncoder().encode(
      "Ladies and Gentlemen of the class of '99: If I could offer you only one tip for the " +
        "future, sunscreen would be it.",
    ).toHex(),
    sealed: "d31a8d34648e60db7b86afbc53ef7ec2a4aded51296e08fea9e2b5a736ee62d6" +
      "3dbea45e8ca9671282fafb69da92728b1a71de0a9e060b2905d6a5b67ecd3b36" +
      "92ddbd7f2d778b8c9803aee328091b58fab324e4fad675945585808b4831d7bc" +
      "3ff4def08e4b7a9de576d26586cec64b6116" +
      "1ae10b594f09e26a7e902ecbd0600691",
  },
];

Deno.test("AEAD: both implementations match the published test vectors", () => {
  for (const { aead, text, sealed, ...input } of VECTORS) {
    const { key, nonce, associated } = input;
    const parameters = { key: hex(key), nonce: hex(nonce), associated: hex(associated) };
    for (const cipher of ciphers) {
      const plaintext = hex(text);
      const output = new Uint8Array(plaintext.length + AEAD_TAG_BYTES);
      cipher.seal(aead, parameters, plaintext, output);
      assertEquals(output.toHex(), sealed, aead);
      const opened = new Uint8Array(plaintext.length);
      assert(cipher.open(aead, parameters, output, opened), aead);
      assertEquals(opened, plaintext, aead);
    }
  }
});

Deno.test("AEAD: decryption fails if any input is modified", () => {
  const input = {
    key: new Uint8Array(32).fill(1),
    nonce: new Uint8Array(12).fill(2),
    associated: new Uint8Array(5).fill(3),
  };
  const tampered = (bytes: Uint8Array) => bytes.with(1, bytes[1] ^ 1);
  for (const { aead } of VECTORS) {
    for (const cipher of ciphers) {
      const sealed = new Uint8Array(10 + AEAD_TAG_BYTES);
      cipher.seal(aead, input, new Uint8Array(10), sealed);
      const opens = (parameters: typeof input, bytes: Uint8Array) =>
        cipher.open(aead, parameters, bytes, new Uint8Array(10));
      assertEquals(opens(input, sealed), true);
      assertEquals(opens(input, tampered(sealed)), false);
      assertEquals(opens(input, sealed.with(-1, sealed.at(-1)! ^ 1)), false);
      assertEquals(opens({ ...input, key: tampered(input.key) }, sealed), false);
      assertEquals(opens({ ...input, nonce: tampered(input.nonce) }, sealed), false);
      assertEquals(opens({ ...input, associated: tampered(input.associated) }, sealed), false);
      assertEquals(opens(input, sealed), true, "a failure does not affect the next call");
    }
  }
});
