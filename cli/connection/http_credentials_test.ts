import { assertEquals } from "../../lib/testing/assert.ts";
import { run } from "../testing/run.ts";

Deno.test("commands never print an API key that was given in the wrong place or form", async () => {
  const secret = "0123456789abcdef".repeat(3);
  const path = await Deno.makeTempFile();
  await Deno.writeTextFile(path, `takhin_ci_${secret}\nKeep it.\n`);
  const runs = [
    await run("api-key", "revoke", `takhin_ci_${secret}`),
    await run("client", "list", "--api-key-file", path),
  ];
  await Deno.remove(path);
  assertEquals(runs.map(({ code, err }) => [code, err.includes(secret)]), [[2, false], [2, false]]);
});
