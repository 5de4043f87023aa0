/** Apache Kafka's installation and command lines. */
import { mustDownload, mustRun } from "./run.ts";
import { PROJECT } from "./spawn.ts";

/** The inputs and the output of `deno task compat --install`. */
const INSTALL = `${PROJECT}tests/compat/install`;
const CACHE = `${PROJECT}.cache/compat`;

export const KAFKA_JARS = `${CACHE}/kafka`;

/** The release before the one in `pom.xml`. It is always installed, and runs Kafka Connect. */
export const PREVIOUS_KAFKA_VERSION = "4.3.1";

export const KAFKA_CLASS_PATH = `${KAFKA_JARS}/*`;
const TEST_CLASSES = `${CACHE}/classes/own.jar`;

/** Java also starts if the archive is missing or from another Java version. */
export const CLASS_ARCHIVE = `${CACHE}/archive/classes.jsa`;

/** Tests favor a cheap start over peak performance. Benchmarks must not use these options. */
const QUICK_START_OPTIONS = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"] as const;

export const KAFKA_MAIN = "kafka.Kafka";
export const KAFKA_READY = /Kafka Server started/;

const FORMAT_HEAP_MIB = 256;

/** Runs Maven on a POM file in `tests/compat/install/`. */
export function runMaven(pom: string, ...args: string[]): Promise<void> {
  const options = [...QUICK_START_OPTIONS, Deno.env.get("MAVEN_OPTS") ?? ""].join(" ");
  const command = ["mvn", "--batch-mode", "--quiet", `--file=${INSTALL}/${pom}`, ...args];
  return mustDownload(command, { env: { MAVEN_OPTS: options } });
}

/** Downloads the runtime dependencies of such a file. */
export function installJars(pom: string, directory: string, ...options: string[]): Promise<void> {
  const goal = ["dependency:copy-dependencies", "-DincludeScope=runtime"];
  return runMaven(pom, ...options, ...goal, `-DoutputDirectory=${directory}`);
}

/** Returns the command line of a test's JVM, with Kafka on its class path. */
export function javaCommand(
  heapMiB: number,
  logLevel: string,
  sharing: readonly string[] = [`-XX:SharedArchiveFile=${CLASS_ARCHIVE}`],
  kafkaClassPath: string = KAFKA_CLASS_PATH,
): string[] {
  return [
    "java",
    ...sharing,
    // Archive warnings would be mixed into the program's output.
    "-Xlog:cds=off",
    "-Xlog:cds+dynamic=off",
    `-Xmx${heapMiB}m`,
    ...QUICK_START_OPTIONS,
    `-Dcompat.log.level=${logLevel}`,
    `-Dlog4j2.configurationFile=${INSTALL}/log4j2.properties`,
    "-cp",
    `${TEST_CLASSES}:${kafkaClassPath}`,
  ];
}

/** Like `javaCommand`, for a release that `installKafkaRelease` has installed. */
export function releaseJavaCommand(version: string, heapMiB: number, logLevel: string): string[] {
  return javaCommand(heapMiB, logLevel, [], `${KAFKA_JARS}-${version}/*`);
}

/** Runs `kafka-storage format` for a configuration file. */
export async function formatStorage(
  config: string,
  clusterId: string,
  options: readonly string[] = [],
  java: readonly string[] = javaCommand(FORMAT_HEAP_MIB, "warn"),
): Promise<void> {
  const args = [`--cluster-id=${clusterId}`, `--config=${config}`, ...options];
  await mustRun([...java, "kafka.tools.StorageTool", "format", ...args]);
}
