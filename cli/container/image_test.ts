import { Buffer } from "node:buffer";
import { assertEquals } from "../../lib/testing/assert.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { ImageFiles } from "./image.ts";

Deno.test("ImageFiles.read() decodes a password file that was written on Windows", async () => {
  await using root = await TemporaryDirectory.create();
  for (const encoding of ["utf8", "utf16le"] as const) {
    Deno.writeFileSync(root.join("password"), Buffer.from("\ufeffsecret\r\n", encoding));
    assertEquals(new ImageFiles(root.path).read("/password", "test"), "secret");
  }
});
