import { closeSync, fstatSync, openSync } from "node:fs";
import { assertEquals } from "../testing/assert.ts";
import { isSystemDescriptor } from "./file_descriptor.ts";

Deno.test({
  name: "isSystemDescriptor() is true only if the OS and the runtime see the same file",
  ignore: Deno.build.os !== "linux", // Only Linux sends files by descriptor.
  async fn() {
    const directory = await Deno.makeTempDir({ prefix: "takhin_" });
    const [first, second] = ["first", "second"].map((name) =>
      openSync(`${directory}/${name}`, "w")
    );
    assertEquals([isSystemDescriptor(first), isSystemDescriptor(second)], [true, true]);
    // A runtime that numbers files itself may use another file's OS descriptor number.
    const identifyOther = () => fstatSync(second, { bigint: true });
    assertEquals(isSystemDescriptor(first, identifyOther), false);
    const unknown = 0x7fffffff;
    assertEquals(isSystemDescriptor(unknown, identifyOther), false);
    closeSync(first);
    closeSync(second);
    await Deno.remove(directory, { recursive: true });
  },
});
