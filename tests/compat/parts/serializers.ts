/** `serializers`: records round-trip between Confluent's serializers and the REST proxy, the CLI and the console. */
import { mustRun } from "../../support/processes/run.ts";
import { createTopic, TestBroker } from "../../support/test_broker.ts";
import { CONSOLE } from "../../../services/console/mount.ts";
import { PROXY } from "../../../services/proxy/mount.ts";
import { openSchemaValidator, REGISTRY } from "../../../services/registry/mount.ts";
import { compatFile, dataDirectory, emptyDirectory, PYTHON } from "../paths.ts";
import { type Report, requireSame } from "../report.ts";
import { CASES, ID_LOCATIONS } from "../serializers/cases.ts";
import { INTERFACES } from "../serializers/interfaces.ts";

/** The broker must accept every record too. */
const VALIDATED = {
  "confluent.key.schema.validation": "true",
  "confluent.value.schema.validation": "true",
};

export function serializers(report: Report): Promise<void> {
  const program = [PYTHON, compatFile("serializers/confluent_serializers.py")];
  return roundTrips(report, "confluent-kafka for Python", program);
}

/** `program` takes the arguments and prints the lines that `confluent_serializers.py` describes. */
export async function roundTrips(
  report: Report,
  client: string,
  program: readonly string[],
): Promise<void> {
  await using node = await TestBroker.start({}, {
    httpAddress: "127.0.0.1:0",
    mounts: [PROXY, REGISTRY, CONSOLE],
    openSchemaValidator,
  });
  const target = {
    httpUrl: node.broker.httpUrl!,
    bootstrap: node.broker.bootstrapServers,
    directory: await emptyDirectory(dataDirectory("serializers")),
  };
  const run = async (action: "produce" | "consume") => {
    const args = [action, target.bootstrap, `${target.httpUrl}/registry`, JSON.stringify(CASES)];
    return new TextDecoder().decode(await mustRun([...program, ...args]));
  };
  const admin = await node.connect();
  for (const { name } of CASES) await createTopic(admin, name, { configs: VALIDATED });

  const produced = await report.check(`${client} writes ${CASES.length} cases`, async () => {
    await run("produce");
  });
  if (!produced) return;
  for (const { name, read, output } of INTERFACES) {
    await report.check(`${name} reads what ${client} wrote`, async () => {
      const expected = CASES.flatMap((each) =>
        ID_LOCATIONS.map(() => `${output(each)}\t${output(each)}`)
      );
      requireSame((await read(target)).join("\n"), expected.join("\n"), name);
    });
  }
  for (const { name, write, canWrite } of INTERFACES) {
    const cases = CASES.filter(canWrite);
    await report.check(`${name} writes ${cases.length} cases`, () => write(target, cases));
  }
  await report.check(`${client} reads what all of them wrote`, async () => {
    const expected = CASES.flatMap((each) =>
      [client, ...INTERFACES.filter(({ canWrite }) => canWrite(each))]
        .flatMap(() => ID_LOCATIONS)
        .map((location, offset) => `${each.name} ${offset} ${location} ${location}`)
    );
    const found = (await run("consume")).trimEnd().split("\n");
    requireSame(found.sort().join("\n"), expected.sort().join("\n"), client);
  });
}
