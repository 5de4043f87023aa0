/** Replays what other programs run in the image. Only the full size runs more than the first case. */
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { IS_FULL_SIZE } from "../../../lib/testing/runs.ts";
import { PROJECT } from "../../support/processes/spawn.ts";
import { canRunSandbox, CMD, ENTRYPOINT, Sandbox } from "./sandbox.ts";
import { KEYSTORE, MAPPED_PORT, MODULE_CASES, type ModuleCase } from "./testcontainers_cases.ts";

async function outputOf(sandbox: Sandbox, script: string): Promise<string> {
  const { code, stdout, stderr } = await sandbox.exec(script);
  assertEquals(code, 0, `${script}: ${stderr}`);
  return stdout;
}

async function replayModule(module: ModuleCase): Promise<void> {
  await using sandbox = await Sandbox.create(module.environment);
  if (module.password !== undefined) {
    await sandbox.copy(
      KEYSTORE,
      await Deno.readFile(`${PROJECT}tests/testdata/tls/server.p12`),
      "644",
    );
  }
  const container = sandbox.start(module.command);
  const script = ["#!/bin/bash", ...module.script].join("\n");
  await sandbox.copy(module.path, new TextEncoder().encode(script), module.mode);
  if (module.wait instanceof RegExp) await container.waitForLine(module.wait);
  else {
    for (const port of module.wait) {
      const { code } = await sandbox.exec(
        `timeout 60 bash -c 'until </dev/tcp/kafka/${port}; do sleep 0.1; done'`,
      );
      assertEquals(code, 0, `port ${port} is closed: ${container.stderr}`);
    }
  }
  if (module.afterStart !== undefined) await outputOf(sandbox, module.afterStart);
  assertEquals(await sandbox.roundTrip(MAPPED_PORT, module.port, module.password), "hello");
  assertEquals(container.stderr.match(/.*(?:denied|not found|No such file).*/g), null);
}

async function runWithoutVariables(): Promise<void> {
  await using sandbox = await Sandbox.create({});
  await sandbox.start([...ENTRYPOINT, ...CMD]).waitForLine(/takhin is ready/);
  assertEquals(await sandbox.roundTrip(9092, 9092), "hello");
  const { stderr } = await sandbox.exec("takhin topic delete __consumer_offsets");
  assertMatch(stderr, /takhin\.internal\.topics\.protect/);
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
  [
    "without variables, host clients connect and internal topics are protected",
    runWithoutVariables,
  ],
  ["edited start scripts apply, and commands reach a listener on a host name", runComposeCommands],
];

for (const [name, run] of IS_FULL_SIZE ? TESTS : TESTS.slice(0, 1)) {
  Deno.test(`image layout: ${name}`, { ignore: !canRunSandbox }, run);
}
