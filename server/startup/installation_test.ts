import { LazyModule } from "../../lib/os/lazy_module.ts";
import { assertEquals, assertRejects, assertStringIncludes } from "../../lib/testing/assert.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { CLEAN_SHUTDOWN } from "../../storage/text_formats.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { watchInstallation } from "./installation.ts";

const MISSING = new URL("missing.ts", import.meta.url).href;

async function assertShutsDown(node: TestBroker): Promise<void> {
  assertStringIncludes((await node.broker.ended).message, "the installation has changed");
  assertEquals((await Deno.stat(`${node.directory}/${CLEAN_SHUTDOWN}`)).isFile, true);
}

Deno.test("installation: a node shuts down gracefully if a lazy module fails to load", async () => {
  await using node = await TestBroker.start();
  await assertRejects(() => new LazyModule(() => import(MISSING)).load(), TypeError);
  await assertShutsDown(node);
});

Deno.test("installation: a logged import failure stops a node only if the installation has changed", async () => {
  await using node = await TestBroker.start();
  let identity = "old";
  const logger = watchInstallation(new LogRecorder(), () => identity);
  const error = await import(MISSING).catch(String);
  logger.error("a plugin failed", { error });
  identity = "new";
  logger.error("a request failed", { error: "timeout" });
  await node.connect();
  assertEquals(node.broker.failure, null);
  logger.warn("a worker failed", { error });
  await assertShutsDown(node);
});
