import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { ARTIFACTS, CHART_FILE } from "./artifacts.ts";
import { writeChecksums } from "./checksums.ts";

/** The SHA-256 of "abc", from FIPS 180. */
const ABC = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

Deno.test("writeChecksums() lists every artifact, and fails if one is missing", async () => {
  await using directory = await TemporaryDirectory.create();
  for (const { file } of ARTIFACTS) {
    await Deno.writeTextFile(directory.join(file), "abc", { createNew: true });
  }
  const expected = ARTIFACTS.map(({ file }) => `${ABC}  ${file}\n`).join("");
  assertEquals(await writeChecksums(directory.path), expected);
  assertEquals(await Deno.readTextFile(directory.join("SHA256SUMS")), expected);
  await Deno.remove(directory.join(CHART_FILE));
  await assertRejects(() => writeChecksums(directory.path), Error, `lacks ${CHART_FILE}`);
});
