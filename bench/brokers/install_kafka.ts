/**
 * Locates Kafka's jars: in a directory that the user specifies, in the installation of `deno task
 * compat`, or by downloading the same versions with Maven.
 */
import { joinPath } from "../../lib/fs/files.ts";
import { run } from "../programs.ts";
import { Kafka } from "./kafka.ts";
import { PROJECT } from "./takhin.ts";

const POM_FILE = joinPath(PROJECT, "tests/compat/install/pom.xml");
const INSTALLED_BY_COMPAT = joinPath(PROJECT, ".cache/compat/kafka");
const INSTALLED_BY_BENCH = joinPath(PROJECT, ".cache/bench/kafka");
const DEBEZIUM_POM_FILE = joinPath(PROJECT, "tests/compat/install/debezium.xml");
const PLUGIN_PATH = joinPath(PROJECT, ".cache/bench/connect-plugins");

/** Downloads can be slow. */
const DOWNLOAD_TIMEOUT_MS = 1_800_000;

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
  if (await containsJars(INSTALLED_BY_COMPAT)) return new Kafka(INSTALLED_BY_COMPAT);
  await installJars("Kafka", POM_FILE, INSTALLED_BY_BENCH);
  return new Kafka(INSTALLED_BY_BENCH);
}

/** Installs Debezium's PostgreSQL connector if necessary, and returns the `plugin.path` that has it. */
export async function requireDebezium(): Promise<string> {
  await installJars("Debezium", DEBEZIUM_POM_FILE, joinPath(PLUGIN_PATH, "debezium"));
  return PLUGIN_PATH;
}

async function installJars(name: string, pomFile: string, directory: string): Promise<void> {
  if (await containsJars(directory)) return;
  console.log(`installing ${name} …`);
  await run([
    "mvn",
    "--batch-mode",
    "--quiet",
    `--file=${pomFile}`,
    "dependency:copy-dependencies",
    "-DincludeScope=runtime",
    `-DoutputDirectory=${directory}`,
  ], { timeoutMs: DOWNLOAD_TIMEOUT_MS });
}
