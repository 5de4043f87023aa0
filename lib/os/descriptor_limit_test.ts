import { runText } from "../../tests/support/processes/run.ts";
import { assertEquals } from "../testing/assert.ts";

const PROGRAM = `
  import { descriptorLimit } from "${new URL("./descriptor_limit.ts", import.meta.url)}";
  console.log(descriptorLimit());
`;

Deno.test({
  name: "descriptorLimit() returns the limit set with ulimit -n",
  ignore: Deno.build.os === "windows", // Windows has no such limit.
  async fn() {
    const file = await Deno.makeTempFile({ suffix: ".ts" });
    try {
      await Deno.writeTextFile(file, PROGRAM);
      const deno = `'${Deno.execPath()}' run --quiet --no-lock --allow-ffi '${file}'`;
      const { stdout } = await runText(["sh", "-c", `ulimit -n 321 && ${deno}`]);
      assertEquals(stdout.trim(), "321");
    } finally {
      await Deno.remove(file);
    }
  },
});
