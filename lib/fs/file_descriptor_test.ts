import { closeSync, fstatSync, openSync } from "node:fs";
import { assertEquals } from "../testing/assert.ts";
import { isSystemDescriptor } from "./file_descriptor.ts";

Deno.test({
  name: "file descriptor: it is the system's only where both know the same file by it",
  ignore: Deno.build.os !== "linux", // Elsewhere nothing is sent by its descriptor.
  async fn() {
    const folder = await Deno.makeTempDir({ prefix: "takhin_" });
    const [first, second] = ["first", "second"].map((name) => openSync(`${folder}/${name}`, "w"));
    assertEquals([isSystemDescriptor(first), isSystemDescriptor(second)], [true, true]);
    // A runtime that counts its files itself may call one by the number of another.
    const identifyOther = () => fstatSync(second, { bigint: true });
    assertEquals(isSystemDescriptor(first, identifyOther), false);
    const unknown = 0x7fffffff;
    assertEquals(isSystemDescriptor(unknown, identifyOther), false);
    closeSync(first);
    closeSync(second);
    await Deno.remove(folder, { recursive: true });
  },
});
