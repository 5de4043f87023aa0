import { errorCodeOf } from "../fs/files.ts";
import { assertEquals, assertThrows } from "./assert.ts";
import { MemoryFiles } from "./memory_files.ts";

Deno.test("MemoryFiles: a bad sector follows its inode, and heals when it is overwritten", () => {
  const original = new MemoryFiles();
  original.put("/a", new Uint8Array(100));
  original.addBadSector("/a", 50, 10);
  original.rename("/a", "/b");
  const file = original.copy().openExisting("/b");
  assertEquals(file.readAt(new Uint8Array(50), 0), 50);
  assertEquals(errorCodeOf(assertThrows(() => file.readAt(new Uint8Array(51), 0))), "EIO");
  file.writeAt(new Uint8Array(10), 50);
  assertEquals(file.readAt(new Uint8Array(100), 0), 100);
});
