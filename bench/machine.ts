/** Describes the hardware and software versions of a benchmark run. */
import { outputOf } from "../tests/support/processes/run.ts";
import { ProgramError } from "../tests/support/processes/spawn.ts";
import { kcatVersion } from "./loads/kcat.ts";
import { rdkafkaVersion } from "./loads/rdkafka.ts";

const GIB = 1024 ** 3;

/**
 * Changes to the report files do not affect measurements, so they do not mark the commit as
 * modified.
 */
const REPORT_PATHSPECS = [
  "RESULTS.md",
  "TARGETS.md",
  "EXTRAS.md",
  "results.json",
  "plots",
  "missed.yaml",
].map((
  name,
) => `:(exclude)bench/${name}`);

/** Returns the rows of the report's environment table. */
export async function describeMachine(kafkaVersion: string): Promise<string[][]> {
  const cpu = /^model name\s*: (.*)$/m.exec(await Deno.readTextFile("/proc/cpuinfo"))?.[1];
  const memoryGib = Math.round(Deno.systemMemoryInfo().total / GIB);
  const java = /version "([^"]+)"/.exec(await outputOf(["java", "-version"]))?.[1];
  return [
    ["machine", `${navigator.hardwareConcurrency} cores (${cpu ?? "?"}), ${memoryGib} GiB`],
    ["system", `${Deno.build.os} ${Deno.osRelease()}, ${Deno.build.arch}`],
    ["runtime", `deno ${Deno.version.deno} (V8 ${Deno.version.v8})`],
    ["Kafka", `${kafkaVersion} on Java ${java ?? "?"}`],
    ["clients", `kcat ${await kcatVersion()}, rdkafka_performance ${await rdkafkaVersion()}`],
  ];
}

/** Returns a checkout's commit, with a suffix if the working tree has uncommitted changes. */
export async function describeCommit(project: string): Promise<string> {
  const git = async (...args: string[]) => (await outputOf(["git", "-C", project, ...args])).trim();
  try {
    const commit = await git("rev-parse", "--short", "HEAD");
    const changes = await git("status", "--porcelain", "--", ".", ...REPORT_PATHSPECS);
    return changes === "" ? commit : `${commit} with uncommitted changes`;
  } catch (error) {
    // An exported source tree has no commit.
    if (error instanceof ProgramError) return "unknown";
    throw error;
  }
}
