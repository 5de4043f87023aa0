/**
 * `console_api`: schemathesis generates valid and invalid requests from the console's OpenAPI
 * document and validates the responses against it.
 */
import { run } from "../../support/processes/run.ts";
import { TestBroker } from "../../support/test_broker.ts";
import { commitOffsets } from "../../../client/admin/group_offsets.ts";
import { Producer } from "../../../client/producer/producer.ts";
import { CONSOLE } from "../../../services/console/mount.ts";
import { addTopic } from "../../support/topics.ts";
import { compatFile, dataDirectory, emptyDirectory, PYTHON } from "../paths.ts";
import { CheckError, type Report } from "../report.ts";

/** The duration of the run. */
const SECONDS = { small: 15, full: 120 };

/** Creates a topic, records and a group for the requests to find. */
async function populate({ broker: { serviceHost } }: TestBroker): Promise<void> {
  using client = serviceHost.internalClient("compat");
  await addTopic(client, "orders", { partitions: 2 });
  const producer = new Producer(client, { topic: "orders" });
  await producer.start();
  for (let i = 0; i < 10; i++) {
    await producer.send({ value: new Uint8Array(i), timestamp: i }, i % 2);
  }
  await producer.flush();
  await commitOffsets(client, "billing", [{ topic: "orders", partition: 0, offset: 1 }]);
}

export async function consoleApi(report: Report): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("console_api"));
  await using node = await TestBroker.start({}, {
    httpAddress: "127.0.0.1:0",
    mounts: [CONSOLE],
  });
  await populate(node);
  await report.checkInOrder({
    "responses conform to the OpenAPI document": async () => {
      // schemathesis writes files to its working directory.
      const { code, stdout } = await run([
        "env",
        `--chdir=${directory}`,
        `SCHEMATHESIS_HOOKS=${compatFile("clients/schemathesis_hooks.py")}`,
        PYTHON,
        "-m",
        "schemathesis.cli",
        "run",
        `${node.broker.httpUrl}/api/v1/openapi.json`,
        "--max-time",
        String(report.isSmall ? SECONDS.small : SECONDS.full),
        "--max-examples",
        report.isSmall ? "5" : "50",
        "--seed",
        Deno.env.get("PROPERTY_SEED") ?? "1",
        "--continue-on-failure",
      ]);
      const output = new TextDecoder().decode(stdout);
      await Deno.writeTextFile(`${directory}/output.txt`, output);
      const failures = output.slice(output.indexOf("= FAILURES ="));
      if (code !== 0) {
        throw new CheckError(`see ${directory}/output.txt\n${failures.slice(0, 5000)}`);
      }
      return /\d+ generated.*/.exec(output)?.[0];
    },
  });
}
