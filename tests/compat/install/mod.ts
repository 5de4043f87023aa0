/**
 * Installs the parts' dependencies: system programs with apt, Apache Kafka, its clients and Connect
 * plugins with Maven, Python clients with pip, and franz-go if Go is installed. kafkajs is a dependency
 * of the project itself. Installations are cached in `.cache/compat` until their version lists change.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import {
  installJars,
  KAFKA_CLASS_PATH,
  PREVIOUS_KAFKA_VERSION,
  runMaven,
} from "../../support/processes/kafka.ts";
import { mustDownload, mustRun, succeeds } from "../../support/processes/run.ts";
import { cached, compatFile, emptyDirectory, filesBelow, PYTHON } from "../paths.ts";
import { buildIfChanged, installPython } from "./build.ts";
import { createClassArchive } from "./class_archive.ts";
import { installSystemPrograms } from "./system.ts";
import { installDuckDb, installIcebergCatalog } from "./tables.ts";

/** Installs missing dependencies. Throws `ProgramError` if an installation fails. */
export async function install(log: (line: string) => void): Promise<void> {
  await installSystemPrograms(log);
  await Promise.all([
    installJava(log),
    installPython("python", "requirements.txt", log),
    installDuckDb(log),
    installFranzGo(log),
  ]);
}

/** Without Go, the parts that use franz-go report that they skip it. */
async function installFranzGo(log: (line: string) => void): Promise<void> {
  if (!await succeeds(["go", "version"])) return log("skipping franz-go: Go is not installed");
  const sources = (await filesBelow(compatFile("clients/franz_go"))).sort();
  await buildIfChanged("franz-go", sources, log, async (directory) => {
    const output = joinPath(directory, "client");
    await mustDownload(["go", "build", "-C", compatFile("clients/franz_go"), "-o", output, "."]);
  });
}

async function installJava(log: (line: string) => void): Promise<void> {
  await buildIfChanged("kafka", [compatFile("install/pom.xml")], log, installKafka);
  await buildIfChanged(
    "tiered-storage",
    ["install/pom.xml", "install/mod.ts"].map(compatFile),
    log,
    installTieredStorage,
  );
  await installKafkaRelease(PREVIOUS_KAFKA_VERSION, log);
  await installConnectPlugins(log);
  await installIcebergCatalog(log);
  const sources = (await filesBelow(compatFile("."))).filter((path) => path.endsWith(".java"));
  // This file is an input too, because it has the build options.
  const inputs = ["install/pom.xml", "install/mod.ts"].map(compatFile).concat(sources);
  await buildIfChanged("classes", inputs, log, (directory) => compileJava(directory, sources));
  await buildIfChanged("archive", inputs, log, createClassArchive);
}

async function installKafka(directory: string): Promise<void> {
  await installJars("pom.xml", directory);
}

/** Installs the broker and tools of another release, for `releaseJavaCommand`. */
export function installKafkaRelease(version: string, log: (line: string) => void): Promise<void> {
  const pom = "kafka_release.xml";
  const build = (directory: string) => installJars(pom, directory, `-Dkafka.version=${version}`);
  return buildIfChanged(`kafka-${version}`, [compatFile(`install/${pom}`)], log, build);
}

/** Kafka's test fixtures have the only RemoteStorageManager that it publishes. It is not on the class path. */
async function installTieredStorage(directory: string): Promise<void> {
  await runMaven(
    "pom.xml",
    "dependency:copy",
    "-Dartifact=org.apache.kafka:kafka-storage:${kafka.version}:jar:test-fixtures",
    `-DoutputDirectory=${directory}`,
  );
}

/** Returns the directory to add to PYTHONPATH. Throws `ProgramError` if the build fails. */
export async function installPythonGssapi(log: (line: string) => void): Promise<string> {
  const requirements = compatFile("install/gssapi.txt");
  await buildIfChanged("python-gssapi", [requirements], log, async (directory) => {
    const pip = [PYTHON, "-m", "pip", "install", "--quiet"];
    await mustRun([...pip, "--target", directory, "--requirement", requirements]);
  });
  return cached("python-gssapi");
}

/** Installs Debezium and Confluent's AvroConverter in the directories of `CONNECT_PLUGIN_PATH`. */
async function installConnectPlugins(log: (line: string) => void): Promise<void> {
  const debezium = compatFile("install/debezium.xml");
  await buildIfChanged("debezium-plugin", [debezium], log, async (directory) => {
    await installJars("debezium.xml", joinPath(directory, "debezium"));
  });
  const avro = ["install/avro_converter.xml", "install/avro_converter.txt"].map(compatFile);
  await buildIfChanged("avro-converter", avro, log, async (directory) => {
    await runMaven("avro_converter.xml", "shade:shade", `-DoutputDirectory=${directory}`);
  });
}

/** Compiles into a JAR, because a class data sharing archive supports only classes from JARs. */
async function compileJava(directory: string, sources: readonly string[]): Promise<void> {
  const compiled = await emptyDirectory(joinPath(directory, "compiled"));
  await mustRun([
    "javac",
    "-Xlint:all,-processing",
    "-Werror",
    "-d",
    compiled,
    "-cp",
    KAFKA_CLASS_PATH,
    ...sources,
  ]);
  await mustRun(["jar", "--create", "--file", joinPath(directory, "own.jar"), "-C", compiled, "."]);
}
