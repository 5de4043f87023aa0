/** The services in a real child process or worker. */
import { type Clock, systemClock } from "../../../lib/async/clock.ts";
import { processInfo } from "../../../lib/os/launcher.ts";
import { readProcFile } from "../../../lib/os/proc_file.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { launchProcess, launchWorker } from "../../../server/service_process/node/launchers.ts";
import { PROBE_INTERVAL_MS } from "../../../server/service_process/service_runner.ts";
import { HTTP_SERVICES } from "../../../server/service_process/services.ts";
import { createTopic, TestBroker } from "../../support/test_broker.ts";

const FAULTY = new URL(
  "../../../server/service_process/testing/faulty_service.ts",
  import.meta.url,
);
const HEAP_MB = 48;
const FAILED = "the service process failed";

function startFaulty(clock: Clock = systemClock): Promise<TestBroker> {
  return TestBroker.start({ "delegation.token.secret.key": "secret" }, {
    clock,
    httpAddress: "127.0.0.1:0",
    mounts: HTTP_SERVICES,
    launchers: [(logger) => launchProcess(logger, FAULTY, HEAP_MB)],
  });
}

async function get({ broker }: TestBroker, path: string) {
  const response = await fetch(broker.httpUrl + path);
  return { status: response.status, body: await response.json() };
}

Deno.test("service process: it has no secrets or network access, and its heap exhaustion spares the node", async () => {
  Deno.env.set("SERVICE_PROCESS_TEST_SECRET", "secret");
  await using node = await startFaulty();
  const { body: { pid, granted, configKeys, variables } } = await get(node, "/");
  Deno.env.delete("SERVICE_PROCESS_TEST_SECRET");
  assertEquals([granted, configKeys.includes("listeners")], [0, true]);
  assertEquals([...configKeys, ...variables].filter((name) => /secret/i.test(name)), []);
  if (Deno.build.os === "linux") assertEquals(readProcFile(`/proc/${pid}/oom_score_adj`), "1000\n");
  // Field 41 is the scheduling policy, and 3 is SCHED_BATCH.
  if (Deno.build.os === "linux") {
    assertEquals(readProcFile(`/proc/${pid}/stat`)?.split(" ")[40], "3");
  }
  if (Deno.build.os !== "windows") Deno.kill(pid, "SIGINT");
  assertEquals((await get(node, "/")).body.pid, pid);

  const { status, body } = await get(node, "/allocate");
  assertEquals(status, 503);
  assertStringIncludes(body.message, "it ran out of memory");
  const [printed] = node.logger.of("the service process wrote to stderr");
  assertEquals(printed.fields.line, "printed by a library");
  await createTopic(await node.connect(), "still-serving");
  const { body: { pid: restarted } } = await get(node, "/");
  await node.broker.close();
  assertEquals([restarted === pid, processInfo(restarted)], [false, null]);
});

Deno.test("service process: it is killed if its event loop stays blocked", async () => {
  // Only the probes of a spinning process are sped up.
  let isSpinning = () => false;
  await using node = await startFaulty({
    ...systemClock,
    schedule(delayMs, run) {
      const isFast = delayMs === PROBE_INTERVAL_MS && isSpinning();
      return systemClock.schedule(isFast ? 1 : delayMs, run);
    },
  });
  isSpinning = () => node.logger.of("spinning").length > node.logger.of(FAILED).length;
  const spinning = get(node, "/spin");
  await waitUntil(isSpinning);
  await createTopic(await node.connect(), "still-serving");
  const { status, body } = await spinning;
  assertEquals(status, 503);
  assertStringIncludes(body.message, "it did not respond for 60 s");
});

Deno.test("service process: a worker serves the same requests", async () => {
  const options = { httpAddress: "127.0.0.1:0", mounts: HTTP_SERVICES, launchers: [launchWorker] };
  await using node = await TestBroker.start({}, options);
  assertEquals(await get(node, "/registry/subjects"), { status: 200, body: [] });
});
