/** `connect_rest`: Takhin's Connect REST API responds to the same requests as Kafka Connect does. */
import { joinPath } from "../../../lib/fs/files.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { startTakhin } from "../../support/processes/running_node.ts";
import { JavaConnect } from "../connect/java_connect.ts";
import { REST_CASES, type RestCase } from "../connect/rest_cases.ts";
import { RestClient } from "../connect/rest_client.ts";
import { describeResponse, sendCase } from "../connect/rest_runner.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";

const WITHOUT_HTTP = Object.fromEntries(
  ["http", "registry", "proxy", "connect"].map((service) => [`takhin.${service}.address`, ""]),
);

interface Server {
  readonly client: RestClient;
  readonly files: string;
}

async function createFiles(directory: string): Promise<string> {
  await emptyDirectory(directory);
  await Deno.writeTextFile(joinPath(directory, "in.txt"), "a\nb\nc\n");
  return directory;
}

async function compare(java: Server, takhin: Server, restCase: RestCase): Promise<void> {
  const [expected, actual] = await Promise.all(
    [java, takhin].map(({ client, files }) => sendCase(client, files, restCase)),
  );
  const { takhinStatus, takhinAdvice = "" } = restCase;
  if (takhinStatus !== undefined) {
    requireTrue(expected.status === 500, `Kafka Connect returned ${expected.status}`);
    return requireTrue(actual.status === takhinStatus, `${actual.status} ${actual.text}`);
  }
  const description = describeResponse(actual, takhin.files, restCase);
  requireTrue(description.includes(takhinAdvice), `the advice is missing: ${description}`);
  requireSame(
    description.replace(takhinAdvice, ""),
    describeResponse(expected, java.files, restCase),
    "response",
  );
}

export async function connectRest(report: Report): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("connect_rest"));
  const address = `${HOST}:${freePort()}`;
  const takhin = {
    client: new RestClient(`http://${address}`),
    files: await createFiles(joinPath(directory, "takhin-files")),
  };
  await using _node = await startTakhin(
    await createSite(joinPath(directory, "takhin"), {
      ...WITHOUT_HTTP,
      "takhin.connect.address": address,
      "takhin.connect.file.dirs": takhin.files,
    }),
  );
  // The Java worker has its own broker, because both would use the same topics and groups.
  await using broker = await startTakhin(
    await createSite(joinPath(directory, "broker"), WITHOUT_HTTP),
  );
  await using worker = new JavaConnect({ directory, bootstrap: broker.bootstrap });
  await worker.start();
  const java = { client: worker, files: await createFiles(joinPath(directory, "java-files")) };

  for (const [subject, cases] of Object.entries(REST_CASES)) {
    await report.check(subject, async () => {
      const differences: string[] = [];
      // Later cases depend on the earlier ones, so a difference does not end the sequence.
      for (const [i, restCase] of cases.entries()) {
        await compare(java, takhin, restCase)
          .catch((error) => differences.push(`case ${i + 1}, ${restCase.request}: ${error}`));
      }
      requireTrue(differences.length === 0, differences.join("\n"));
      return `${cases.length} requests`;
    });
  }
}
