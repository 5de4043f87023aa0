import { assertEquals } from "../../lib/testing/assert.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { writeChecksums } from "./checksums.ts";

/** The SHA-256 of "abc", from FIPS 180. */
const ABC = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

Deno.test("writeChecksums() lists the files in the format of sha256sum", async () => {
  await using directory = await TemporaryDirectory.create();
  for (const file of ["a", "b", "omitted"]) await Deno.writeTextFile(directory.join(file), "abc");
  const expected = `${ABC}  a\n${ABC}  b\n`;
  assertEquals(await writeChecksums(directory.path, ["a", "b"]), expected);
  assertEquals(await Deno.readTextFile(directory.join("SHA256SUMS")), expected);
});
