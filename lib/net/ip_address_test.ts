import { assertEquals } from "../testing/assert.ts";
import {
  addressBytes,
  addressText,
  canonicalAddress,
  hostPort,
  isInRange,
  parseAddressRange,
} from "./ip_address.ts";

Deno.test("canonicalAddress() normalizes every notation of an address", () => {
  const cases: [string, string | null][] = [
    ["127.0.0.1", "127.0.0.1"],
    ["010.0.0.1", "10.0.0.1"],
    ["::1", "::1"],
    ["[::1]", "::1"],
    ["0:0:0:0:0:0:0:1", "::1"],
    ["FE80::00A1%eth0", "fe80::a1"],
    ["::ffff:10.1.2.3", "10.1.2.3"],
    ["0:0:0:0:0:FFFF:0A01:0203", "10.1.2.3"],
  ];
  for (const [text, address] of cases) assertEquals(canonicalAddress(text), address, text);
});

Deno.test("canonicalAddress() returns null for an invalid address", () => {
  for (const text of ["", "localhost", "1.2.3", "1.2.3.256", "1::2::3", "::1/64", "a:b@c"]) {
    assertEquals(canonicalAddress(text), null, text);
  }
});

Deno.test("addressBytes() and addressText() round-trip", () => {
  const cases: [text: string, bytes: number[]][] = [
    ["127.0.0.1", [127, 0, 0, 1]],
    ["::1", [...Array(15).fill(0), 1]],
    ["2001:db8::ff00:42", [0x20, 1, 0xd, 0xb8, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0, 0, 0x42]],
    ["1:2:3:4:5:6:7:8", [0, 1, 0, 2, 0, 3, 0, 4, 0, 5, 0, 6, 0, 7, 0, 8]],
  ];
  for (const [text, bytes] of cases) {
    assertEquals([...addressBytes(text)!], bytes);
    assertEquals(addressText(Uint8Array.from(bytes)), text);
  }
  assertEquals(addressBytes("localhost"), null);
  assertEquals(addressText(new Uint8Array(5)), null);
});

Deno.test("hostPort() puts an IPv6 address in brackets", () => {
  assertEquals(hostPort("localhost", 80), "localhost:80");
  assertEquals(hostPort("::1", 80), "[::1]:80");
});

Deno.test("a range contains an address if they differ only after the prefix", () => {
  for (const network of ["10.171.3.200", "2001:db8::ab:1"]) {
    const bytes = addressBytes(network)!;
    for (let bits = 0; bits <= 8 * bytes.length; bits++) {
      const range = parseAddressRange(`${network}/${bits}`)!;
      for (let bit = 0; bit < 8 * bytes.length; bit++) {
        const flipped = bytes.with(bit >> 3, bytes[bit >> 3] ^ 0x80 >> bit % 8);
        assertEquals(isInRange(flipped, range), bit >= bits);
      }
    }
  }
  const invalid = ["", "host/8", "10.0.0.0/", "10.0.0.0/33", "10.0.0.0/8/8", "::/129", "::/-1"];
  assertEquals(invalid.filter(parseAddressRange), []);
});
