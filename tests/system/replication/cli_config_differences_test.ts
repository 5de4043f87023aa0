import { type Run, run } from "../../../cli/testing/run.ts";
import { assertStringIncludes } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import { startCluster } from "../../../server/local_cluster/start_cluster.ts";

Deno.test("broker alter and topic describe warn if a topic default differs between brokers", async () => {
  await using cluster = await startCluster({ nodes: 2 });
  const takhin = (line: string): Promise<Run> =>
    run(...line.split(" "), "-b", cluster.bootstrapServers);
  const values = "30 d (broker 1); 7 d (broker 2)";
  const warns = (line: string) => async () => (await takhin(line)).err.includes(values);
  const alter = "broker alter 1 -c log.retention.ms=30d";
  await until(warns(`${alter} --dry-run`), "the dry run to compare both brokers");
  assertStringIncludes((await takhin(alter)).err, values);
  await takhin("topic create t -r 2");
  await until(warns("topic describe t"), "the replicas to differ");
});
