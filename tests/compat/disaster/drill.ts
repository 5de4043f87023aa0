/**
 * `disaster`: a secured cluster loses all disks and config files, and is restored by the guide. The
 * numbers 1 to 5 reach the store. Of 6 to 10, only the offsets do, as with the default upload lag.
 * 11 to 15 are written after the restore.
 */
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { POSTGRES_SKIP_REASON, PostgresServer } from "../../support/connect/postgres.ts";
import { GuideReader } from "../../support/guides/security_guide.ts";
import { S3_SKIP_REASON, startS3Server } from "../../support/s3_server.ts";
import type { Check, Report } from "../report.ts";
import { SecuredCluster } from "./secured_cluster.ts";
import { CHANGES, MIRROR, numbers, Workload } from "./workload.ts";

export async function disaster(report: Report): Promise<void> {
  const skipReason = S3_SKIP_REASON ?? POSTGRES_SKIP_REASON;
  if (skipReason !== null) return report.skip("all checks", skipReason);
  await using s3 = await startS3Server();
  await using postgres = await PostgresServer.start();
  await using reader = await GuideReader.create();
  const cluster = new SecuredCluster(reader, s3);
  await using workload = new Workload(cluster, postgres, s3);
  await report.checkInOrder(steps(cluster, workload));
}

async function process(workload: Workload, first: number, last: number): Promise<void> {
  await workload.write(first, last);
  for (const topic of [CHANGES, MIRROR, "complete", "cut", "word-counts"]) {
    assertEquals(await workload.values(topic, last), numbers(1, last), topic);
  }
  assertEquals(await workload.completedJobs(last), numbers(1, last));
  await workload.archive(last);
}

/** Returns the names of the topics. */
async function delayUploads(cluster: SecuredCluster): Promise<string[]> {
  using client = cluster.client();
  const topics = (await client.metadata(null)).topics.map(({ name }) => name!)
    .filter((name) => !name.startsWith("_") && name !== "complete" && name !== MIRROR);
  await cluster.shell(
    topics.map((name) => `takhin topic alter ${name} --config takhin.remote.lag.ms=1h`).join("\n"),
  );
  return topics;
}

/** Requires that the connector has failed with the gap, and runs the command that its message offers. */
async function runRemedy(
  cluster: SecuredCluster,
  name: string,
  gap: string,
  word: string,
): Promise<void> {
  const { trace = "" } = await cluster.api.waitForTask(name, "FAILED");
  assertStringIncludes(trace, gap);
  const remedy = trace.match(/(?<=`)takhin [^`]+/g)?.find((each) => each.includes(` ${word} `));
  assert(remedy !== undefined, trace);
  await cluster.shell(remedy);
}

function steps(cluster: SecuredCluster, workload: Workload): Record<string, Check> {
  let archived = new Map<string, string>();
  return {
    async "three secured nodes run CDC, an S3 sink, a queue and a streams application"() {
      await cluster.create();
      await workload.create();
      await process(workload, 1, 5);
      await cluster.waitForUploads();
    },
    async "the cluster is lost while its offsets are ahead of its uploaded records"() {
      const delayed = await delayUploads(cluster);
      await process(workload, 6, 10);
      archived = await workload.archive(10);
      await cluster.waitForUploads(delayed);
      await cluster.destroy();
      await workload.killApplication();
      await workload.advanceSlot("mirror");
    },
    async "the guide restores it, with its users, API key and retention"() {
      await cluster.restore();
      workload.startApplication();
      assertEquals(await workload.values(CHANGES, 5), numbers(1, 5));
      assertStringIncludes(await cluster.shell("takhin topic describe words"), "retention.ms=-1");
    },
    async "CDC names its gap, and the remedy captures every row"() {
      await runRemedy(cluster, "shop", `${CHANGES}-0 has lost records`, "reset-offsets");
      await workload.values(CHANGES, 15);
      await workload.write(11, 15);
      assertEquals(await workload.values(CHANGES, 20), [...numbers(1, 5), ...numbers(1, 15)]);
    },
    async "CDC with a complete topic names the slot that is ahead, and the remedy works"() {
      await runRemedy(cluster, "mirror", "ahead of the stored offset", "reset-offsets");
      assertEquals(await workload.values(MIRROR, 25), [...numbers(1, 10), ...numbers(1, 15)]);
    },
    async "a source with a complete topic resumes exactly once"() {
      assertEquals(await workload.values("complete", 15), numbers(1, 15));
    },
    async "a source with a gap continues once the operator accepts it"() {
      await runRemedy(cluster, "cut", "cut-0 has lost records", "set-offsets");
      assertEquals(await workload.values("cut", 10), [...numbers(1, 5), ...numbers(11, 15)]);
    },
    async "the S3 sink keeps its objects, and stores the records at reused offsets"() {
      const objects = await workload.archive(25);
      for (const [key, content] of archived) assertEquals(objects.get(key), content, key);
      const added = [...objects].filter(([key]) => !archived.has(key));
      assertEquals(added.map(([, content]) => JSON.parse(content).after.id), numbers(1, 15));
    },
    async "the queue delivers the new jobs, and no completed one"() {
      assertEquals(await workload.completedJobs(5), numbers(11, 15));
    },
    async "the streams application counts the restored and the new records once"() {
      assertEquals(await workload.values("word-counts", 10), numbers(1, 10));
    },
  };
}
