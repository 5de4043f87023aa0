/** The share consumers of the Java client, librdkafka and franz-go against one broker. */
import { joinPath } from "../../../lib/fs/files.ts";
import { javaCommand } from "../../support/processes/kafka.ts";
import { mustDownload, mustRun, run, succeeds } from "../../support/processes/run.ts";
import { compatFile, PYTHON } from "../paths.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";

/** A new member gets its partitions with a later heartbeat, so the interval is short. */
export const CLIENT_CONFIGS: Readonly<Record<string, string>> = {
  "group.share.heartbeat.interval.ms": "500",
  "group.share.min.heartbeat.interval.ms": "500",
  "offsets.topic.num.partitions": "6",
  "share.coordinator.state.topic.num.partitions": "6",
  "transaction.state.log.num.partitions": "1",
};

const HEAP_MIB = 512;

/** The observations of each scenario on Apache Kafka. A record is `VALUE#DELIVERY_COUNT`. */
type Expected = Readonly<Record<string, readonly string[]>>;

const EXPLICIT = ["accept#1 release#1 reject#1", "release#2", "release#3", "accept#1"];

const JAVA: Expected = {
  implicit: ["a#1 b#1 c#1", "d#1", "d#2", "lag [0]"],
  explicit: [...EXPLICIT, "lag [0]"],
  renew: ["slow#1", "slow#1", "slow#1", "lock 45000", "lag [0]"],
  record_limit: ["a#1 b#1", "c#1 d#1", "e#1", "lag [0]"],
  read_committed: ["first#1", "second#1"],
  admin: [
    "a#1 b#1 c#1",
    "Stable",
    "worker [admin-0]",
    "alter GroupNotEmptyException",
    "delete offsets GroupNotEmptyException",
    "delete GroupNotEmptyException",
    "alter ok",
    "lag [2]",
    "b#1 c#1",
    "listed [Empty]",
    "delete offsets ok",
    "lag []",
    "delete ok",
    "listed []",
    "describe GroupIdNotFoundException",
  ],
};

const LIBRDKAFKA: Expected = {
  implicit: ["a#1 b#1 c#1", "d#1", "e#1"],
  explicit: EXPLICIT,
  close: ["a#1 b#1", "b#2"],
  read_committed: ["first#1", "second#1"],
};

/** Runs a program that prints one line per scenario, and checks each line. */
async function checkScenarios(
  report: Report,
  client: string,
  command: readonly string[],
  expected: Expected,
): Promise<void> {
  const lines = new TextDecoder().decode(await mustRun(command)).split("\n");
  for (const [name, observations] of Object.entries(expected)) {
    const line = lines.find((each) => each.startsWith(`${name}\t`)) ?? "";
    const observed = line.slice(name.length + 1).replaceAll("; ", "\n");
    await report.check(
      `${client}: ${name}`,
      () => requireSame(observed, observations.join("\n"), "observations"),
    );
  }
}

export function checkJava(bootstrap: string, report: Report): Promise<void> {
  const command = [...javaCommand(HEAP_MIB, "error"), "ShareScenarios", bootstrap];
  return checkScenarios(report, "java", command, JAVA);
}

export function checkLibrdkafka(bootstrap: string, report: Report): Promise<void> {
  const command = [PYTHON, compatFile("share/confluent_scenarios.py"), bootstrap];
  return checkScenarios(report, "confluent-kafka", command, LIBRDKAFKA);
}

const FRANZ_GO_TESTS = [
  "TestShareGroup",
  "TestShareGroupAckOnClose",
  "TestShareGroupOffsetsAdmin",
  "TestShareGroupETL",
];
/** The number of records in `TestShareGroupETL`. */
const FRANZ_GO_RECORDS = 50_000;

/** Builds franz-go's own tests from the Go module cache, and runs those of share groups. */
export async function checkFranzGo(
  bootstrap: string,
  directory: string,
  report: Report,
): Promise<void> {
  if (!await succeeds(["go", "version"])) return report.skip("franz-go", "Go is not installed");
  const tests = joinPath(directory, "kgo.test");
  const module = compatFile("clients/franz_go");
  await mustDownload(
    ["go", "test", "-C", module, "-c", "-vet=off", "-o", tests, "github.com/twmb/franz-go/pkg/kgo"],
  );
  const env = { KGO_SEEDS: bootstrap, KGO_TEST_RF: "1", KGO_TEST_RECORDS: `${FRANZ_GO_RECORDS}` };
  for (const name of FRANZ_GO_TESTS) {
    await report.check(`franz-go: ${name}`, async () => {
      const { stdout, stderr } = await run([tests, "-test.v", `-test.run=^${name}$`], { env });
      const output = new TextDecoder().decode(stdout) + stderr;
      const log = joinPath(directory, `${name}.log`);
      await Deno.writeTextFile(log, output);
      // A skipped test also exits with 0.
      requireTrue(output.includes(`--- PASS: ${name} `), `the test did not pass; see ${log}`);
    });
  }
}
