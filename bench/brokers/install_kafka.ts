/**
 * Locates Kafka's jars: in a directory that the user specifies, in the installation of `deno task
 * compat`, or by downloading the same versions with Maven.
 */
import { joinPath } from "../../lib/fs/files.ts";
import {
  installJars,
  KAFKA_JARS,
  PREVIOUS_KAFKA_VERSION,
} from "../../tests/support/processes/kafka.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import { Kafka } from "./kafka.ts";

const INSTALLED_BY_BENCH = joinPath(PROJECT, ".cache/bench/kafka");
const PLUGIN_PATH = joinPath(PROJECT, ".cache/bench/connect-plugins");

async function containsJars(directory: string): Promise<boolean> {
  try {
    for await (const { name } of Deno.readDir(directory)) if (name.endsWith(".jar")) return true;
    return false;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

/**
 * Returns the Kafka release that is unpacked in `home`. Without `home`, installs Kafka if
 * necessary. Throws `ProgramError` if the installation fails.
 */
export async function requireKafka(home: string | undefined): Promise<Kafka> {
  if (home !== undefined) return new Kafka(joinPath(home, "libs"));
  if (await containsJars(KAFKA_JARS)) return new Kafka(KAFKA_JARS);
  await installIfMissing("Kafka", "pom.xml", INSTALLED_BY_BENCH);
  return new Kafka(INSTALLED_BY_BENCH);
}

/** Installs Debezium's PostgreSQL connector if necessary, and returns the `plugin.path` that has it. */
export async function requireDebezium(): Promise<string> {
  await installIfMissing("Debezium", "debezium.xml", joinPath(PLUGIN_PATH, "debezium"));
  return PLUGIN_PATH;
}

/** Installs MirrorMaker 2 if necessary, with a worker of the release that runs Kafka Connect in the tests. */
export async function requireMirrorMaker(): Promise<{ kafka: Kafka; pluginPath: string }> {
  const directory = joinPath(PROJECT, `.cache/bench/mirror-maker-${PREVIOUS_KAFKA_VERSION}`);
  const [jars, pluginPath] = ["libs", "plugins"].map((name) => joinPath(directory, name));
  const version = `-Dkafka.version=${PREVIOUS_KAFKA_VERSION}`;
  await installIfMissing("MirrorMaker 2", "mirror_maker.xml", `${pluginPath}/mirror`, version);
  await installIfMissing("Kafka Connect", "kafka_release.xml", jars, version);
  return { kafka: new Kafka(jars), pluginPath };
}

async function installIfMissing(
  name: string,
  pomFile: string,
  directory: string,
  ...options: string[]
): Promise<void> {
  if (await containsJars(directory)) return;
  console.log(`installing ${name} …`);
  await installJars(pomFile, directory, ...options);
}
