/** Tiered storage in a real process, with its workers, against a real S3 server. */
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { runProgram } from "../../support/processes/takhin.ts";
import { s3Test, startS3Server } from "../../support/s3_server.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";

const RECORDS = Array.from({ length: 20_000 }, (_, i) => `${i}`.padEnd(100, ".") + "\n").join("");

s3Test(
  "tiered storage: records that only S3 has are readable after kill -9, but not with a wrong key",
  async () => {
    await using s3 = await startS3Server();
    await using directory = await TemporaryDirectory.create();
    const start = (environment: Readonly<Record<string, string>> = {}) =>
      NodeProcess.start({
        dataDirectory: directory.join("data"),
        environment: { ...s3.env, ...environment },
        settings: {
          "remote.log.storage.system.enable": "true",
          "takhin.remote.url": `s3://${s3.bucket}/cluster`,
          "takhin.remote.new.topics": "true",
          "log.local.retention.ms": "1",
          "remote.log.manager.task.interval.ms": "100",
        },
      });
    const takhin = async ({ address }: NodeProcess, command: string, input?: string) => {
      const { code, stdout, stderr } = await runProgram([command, "t", "-b", address], { input });
      assertEquals(code, 0, stderr);
      return stdout;
    };
    const segments = () =>
      [...Deno.readDirSync(directory.join("data", "t-0"))].map(({ name }) => name)
        .filter((name) => name.endsWith(".log"));

    await using first = await start();
    await takhin(first, "produce", RECORDS);
    await waitUntil(() => `${segments()}` === "00000000000000020000.log");
    await first.kill();

    await using denied = await start({ AWS_SECRET_ACCESS_KEY: "not-the-secret" });
    const { error } = await denied.logged("tiered storage operation failed");
    assertMatch(String(error), /secret/i);
    await takhin(denied, "produce", "local\n");
    assertEquals(await denied.stop(), 0);

    await using second = await start();
    assertEquals(await takhin(second, "consume"), `${RECORDS}local\n`);
  },
);
