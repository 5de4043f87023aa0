/** Replays what other programs run in the image. Only the full size runs more than the first case. */
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { IS_FULL_SIZE } from "../../../lib/testing/runs.ts";
import { canRunSandbox, ENTRYPOINT, Sandbox } from "./sandbox.ts";
import { MAPPED_PORT, MODULE_CASES, type ModuleCase } from "./testcontainers_cases.ts";

async function outputOf(sandbox: Sandbox, script: string): Promise<string> {
  const { code, stdout, stderr } = await sandbox.exec(script);
  assertEquals(code, 0, `${script}: ${stderr}`);
  return stdout;
}

async function replayModule(module: ModuleCase): Promise<void> {
  await using sandbox = await Sandbox.create(module.environment);
  const container = sandbox.start(module.command);
  const script = ["#!/bin/bash", ...module.script].join("\n");
  await sandbox.copy(module.path, new TextEncoder().encode(script), module.mode);
  await container.waitForLine(module.wait);
  assertEquals(await sandbox.roundTrip(MAPPED_PORT, module.port), "hello");
  assertEquals(container.stderr.match(/.*(?:denied|not found|No such file).*/g), null);
}

async function runComposeCommands(): Promise<void> {
  await using sandbox = await Sandbox.create({
    KAFKA_LISTENERS: "PLAINTEXT://kafka:9092",
    KAFKA_LOG4J_ROOT_LOGLEVEL: "WARN",
  });
  const command = `cd /etc/confluent/docker
    sed -i 's/cub zk-ready/echo ignore zk-ready/' ensure
    echo "kafka-storage format --ignore-formatted --cluster-id=q1Sh-9_ISia_zwGINzRvyQ -c /etc/kafka/kafka.properties" >> ensure
    /etc/confluent/docker/run`;
  await sandbox.start([...ENTRYPOINT, "bash", "-ec", command]).waitForLine(/Kafka Server started/);
  assertMatch(await outputOf(sandbox, "takhin cluster status"), /q1Sh-9_ISia_zwGINzRvyQ/);
  const script = `echo k:v | kafka-console-producer --broker-list kafka:9092 -topic users \\
    --property parse.key=true --property key.separator=:
    takhin consume users -o beginning -n 1 --json`;
  assertMatch(await outputOf(sandbox, script), /"key":"k".*"value":"v"/);
}

const TESTS: readonly (readonly [name: string, run: () => Promise<void>])[] = [
  ...Object.entries(MODULE_CASES).map(([name, module]) =>
    [
      `Testcontainers, ${name}: the wait ends and a client connects`,
      () => replayModule(module),
    ] as const
  ),
  ["edited start scripts apply, and commands reach a listener on a host name", runComposeCommands],
];

for (const [name, run] of IS_FULL_SIZE ? TESTS : TESTS.slice(0, 1)) {
  Deno.test(`image layout: ${name}`, { ignore: !canRunSandbox }, run);
}
