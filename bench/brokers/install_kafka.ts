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
  if (!await containsJars(INSTALLED_BY_BENCH)) {
    console.log("installing Kafka …");
    await run([
      "mvn",
      "--batch-mode",
      "--quiet",
      `--file=${POM_FILE}`,
      "dependency:copy-dependencies",
      "-DincludeScope=runtime",
      `-DoutputDirectory=${INSTALLED_BY_BENCH}`,
    ], { timeoutMs: DOWNLOAD_TIMEOUT_MS });
  }
  return new Kafka(INSTALLED_BY_BENCH);
}
