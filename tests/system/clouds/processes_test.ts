/** Nodes and commands run as separate processes, with each emulator as their object store. */
import { lines } from "../../../cli/testing/run.ts";
import { listOffset } from "../../../client/consumer/reader.ts";
import { assertEquals, assertMatch, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { EMULATORS, emulatorTest } from "../../support/emulators/emulators.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { runProgram } from "../../support/processes/takhin.ts";
import type { StoreServer } from "../../support/emulators/store_server.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

/** The ListOffsets timestamp that selects the local log start offset. */
const LOCAL_START = -4;

const RECORDS = Array.from({ length: 200 }, (_, index) => `record ${index}`);

class Deployment {
  private readonly url: string;

  constructor(
    private readonly server: StoreServer,
    private readonly directory: TemporaryDirectory,
  ) {
    this.url = `${server.url}/cluster`;
  }

  start(data: string, configs: Readonly<Record<string, string>> = {}): Promise<NodeProcess> {
    return NodeProcess.start({
      dataDirectory: this.directory.join(data),
      environment: this.server.env,
      settings: {
        "remote.log.storage.system.enable": "true",
        "takhin.remote.url": this.url,
        "takhin.remote.endpoint": this.server.endpoint,
        "takhin.remote.lag.ms": "0",
        "remote.log.manager.task.interval.ms": "100",
        "log.initial.task.delay.ms": "0",
        "log.retention.check.interval.ms": "100",
        ...configs,
      },
    });
  }

  async command(args: readonly string[], input?: string): Promise<string> {
    const { code, stdout, stderr } = await runProgram(args, {
      environment: this.server.env,
      input,
    });
    assertEquals(code, 0, stdout + stderr);
    return stdout;
  }

  remote(...args: string[]): Promise<string> {
    return this.command(["remote", ...args, "--url", this.url, "--endpoint", this.server.endpoint]);
  }

  async produceAndEvict(node: NodeProcess, records: readonly string[], end: number): Promise<void> {
    await this.command(["produce", "orders", "-b", node.address], `${records.join("\n")}\n`);
    using client = node.client();
    const isEvicted = async () => await listOffset(client, "orders", 0, LOCAL_START) === end;
    await waitUntil(isEvicted, "the records to be evicted");
  }

  async consume(node: NodeProcess): Promise<string[]> {
    return lines(await this.command(["consume", "orders", "-b", node.address]));
  }
}

async function tierAndRead(deployment: Deployment): Promise<void> {
  await using source = await deployment.start("source");
  const configs = ["--config=remote.storage.enable=true", "--config=local.retention.ms=1"];
  await deployment.command([
    "topic",
    "create",
    "orders",
    "-p",
    "1",
    ...configs,
    "-b",
    source.address,
  ]);
  await deployment.produceAndEvict(source, RECORDS, RECORDS.length);
  assertEquals(await deployment.consume(source), RECORDS);

  await using reader = await deployment.start("reader", { "takhin.remote.read.only": "true" });
  const isImported = async () =>
    (await deployment.command(["topic", "list", "-b", reader.address])).includes("orders");
  await waitUntil(isImported, "the topic to be imported");
  assertEquals(await deployment.consume(reader), RECORDS);
}

for (const emulator of Object.values(EMULATORS)) {
  const name = `${emulator.name}: evicted records can be read, imported, verified and restored`;
  emulatorTest(emulator, name, async () => {
    await using server = await emulator.start();
    await using directory = await TemporaryDirectory.create();
    const deployment = new Deployment(server, directory);
    await tierAndRead(deployment);

    assertMatch(await deployment.remote("status"), /^orders +0 +0 +200 /m);
    assertStringIncludes(await deployment.remote("verify", "--read-data"), "no problems");
    // The source was killed, so its heartbeat is still recent.
    await deployment.remote("restore", "--data", directory.join("restored"), "--apply", "--force");
    await using restored = await deployment.start("restored");
    await deployment.produceAndEvict(restored, ["later"], RECORDS.length + 1);
    assertEquals(await deployment.consume(restored), [...RECORDS, "later"]);
  });
}
