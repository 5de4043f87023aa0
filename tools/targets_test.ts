import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { findTarget, requireBinaryFor, targetOfBinary, TARGETS } from "./targets.ts";

const HEADERS = {
  "x86_64-unknown-linux-gnu": "7f454c46020101000000000000000000" + "03003e00",
  "aarch64-unknown-linux-gnu": "7f454c46020101000000000000000000" + "0300b700",
  "x86_64-apple-darwin": "cffaedfe07000001030000000600000010000000",
  "aarch64-apple-darwin": "cffaedfe0c000001000000000600000010000000",
};

Deno.test("targetOfBinary() recognizes the ELF and Mach-O headers of every target", () => {
  for (const [name, hex] of Object.entries(HEADERS)) {
    assertEquals(targetOfBinary(Uint8Array.fromHex(hex))?.name, name);
  }
});

Deno.test("targetOfBinary() returns null for other formats and truncated files", () => {
  const elf32 = "7f454c46010101000000000000000000" + "03003e00";
  const riscV = "7f454c46020101000000000000000000" + "0300f300";
  const windows = "4d5a".padEnd(40, "0");
  for (const hex of [elf32, riscV, windows, "7f454c46", ""]) {
    assertEquals(targetOfBinary(Uint8Array.fromHex(hex)), null);
  }
});

Deno.test("requireBinaryFor() names both targets if they differ", () => {
  const bytes = Uint8Array.fromHex(HEADERS["x86_64-apple-darwin"]);
  assertThrows(
    () => requireBinaryFor(findTarget("aarch64-apple-darwin"), bytes, "denort"),
    Error,
    "denort is for x86_64-apple-darwin; a binary for aarch64-apple-darwin is required",
  );
});

Deno.test("findTarget() lists the supported targets if the name is unknown", () => {
  assertThrows(() => findTarget("x86_64-pc-windows-msvc"), Error, TARGETS[0].name);
});
