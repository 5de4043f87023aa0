import { assertRejects } from "../../lib/testing/assert.ts";
import { HostProcess } from "./host_process.ts";

Deno.test("a closed host starts no further process", async () => {
  const host = new HostProcess(import.meta.dirname!);
  await host.close();
  await assertRejects(() => host.list("a_test.ts"), Error, "closed");
});
