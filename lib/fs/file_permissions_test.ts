import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { assertEquals } from "../testing/assert.ts";
import { isWorldReadable } from "./file_permissions.ts";

Deno.test("isWorldReadable() checks the mode, except on Windows", async () => {
  await using directory = await TemporaryDirectory.create();
  const path = directory.join("key");
  assertEquals(isWorldReadable(path, "linux"), false);
  await Deno.writeTextFile(path, "");
  await Deno.chmod(path, 0o666);
  assertEquals([isWorldReadable(path, "linux"), isWorldReadable(path, "windows")], [true, false]);
  await Deno.chmod(path, 0o660);
  assertEquals(isWorldReadable(path), false);
});
