import { assertEquals } from "../testing/assert.ts";
import { SeededRandom } from "../testing/seeded_random.ts";
import { Crc64 } from "./crc64.ts";

function checksumOf(chunks: readonly Uint8Array[]): string {
  const crc = new Crc64();
  for (const chunk of chunks) crc.update(chunk);
  return crc.digest().reverse().toHex();
}

Deno.test("CRC-64: the checksums equal the test vectors of the NVMe specification", () => {
  assertEquals(checksumOf([new TextEncoder().encode("123456789")]), "ae8b14860a799888");
  assertEquals(checksumOf([new Uint8Array(4096)]), "6482d367eb22b64e");
  assertEquals(checksumOf([new Uint8Array(4096).fill(0xff)]), "c0ddba7302eca3ac");
});

Deno.test("CRC-64: the checksum does not depend on how the bytes are split", () => {
  const bytes = new SeededRandom(1).bytes(100);
  const expected = checksumOf(Array.from(bytes, (byte) => Uint8Array.of(byte)));
  for (let split = 0; split <= bytes.length; split++) {
    assertEquals(checksumOf([bytes.subarray(0, split), bytes.subarray(split)]), expected);
  }
});
