/**
 * Installs what the parts need: system programs by apt, Apache Kafka and its clients by Maven,
 * Python's clients by pip, franz-go where there is Go. kafkajs is a dependency of the project itself. What is installed stays
 * under `.cache/compat` until its list of versions changes.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { cached, emptyFolder, filesBelow, KAFKA_CLASS_PATH, ownFile, PYTHON } from "../paths.ts";
import { mustDownload, mustRun, succeeds } from "../processes.ts";
import { makeClassArchive } from "./class_archive.ts";
import { installSystemPrograms } from "./system.ts";

/** Installs what is missing. Throws `ProgramError` where something cannot be had. */
export async function install(say: (line: string) => void): Promise<void> {
  await installSystemPrograms(say);
  await Deno.mkdir(cached("stamps"), { recursive: true });
  await Promise.all([
    installJava(say),
    once("python", [ownFile("install/requirements.txt")], say, installPython),
    installFranzGo(say),
  ]);
}

/** Where there is no Go, the part that needs it says so. */
async function installFranzGo(say: (line: string) => void): Promise<void> {
  if (!await succeeds(["go", "version"])) return say("there is no Go: franz-go is left out");
  const sources = (await filesBelow(ownFile("clients/franz_go"))).sort();
  await once("franz-go", sources, say, async (folder) => {
    const output = joinPath(folder, "client");
    await mustDownload(["go", "build", "-C", ownFile("clients/franz_go"), "-o", output, "."]);
  });
}

async function installJava(say: (line: string) => void): Promise<void> {
  await once("kafka", [ownFile("install/pom.xml")], say, installKafka);
  const sources = (await filesBelow(ownFile("."))).filter((path) => path.endsWith(".java"));
  // How they are made is in this file.
  const ofClasses = ["install/pom.xml", "install/mod.ts"].map(ownFile).concat(sources);
  await once("classes", ofClasses, say, (folder) => compileJava(folder, sources));
  await once("archive", ofClasses, say, makeClassArchive);
}

/** Makes a folder of the cache anew where one of the files that it comes from has changed. */
async function once(
  name: string,
  sources: readonly string[],
  say: (line: string) => void,
  make: (folder: string) => Promise<void>,
): Promise<void> {
  const stamp = cached(`stamps/${name}`);
  const wanted = await digestOf(sources);
  const found = await Deno.readTextFile(stamp).catch(() => ""); // None yet: it is made.
  if (found === wanted) return;
  say(`installing ${name}`);
  await make(await emptyFolder(cached(name)));
  await Deno.writeTextFile(stamp, wanted);
}

async function digestOf(paths: readonly string[]): Promise<string> {
  const texts = await Promise.all(paths.map((path) => Deno.readTextFile(path)));
  const bytes = new TextEncoder().encode(texts.join("\0"));
  return new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).toHex();
}

async function installKafka(folder: string): Promise<void> {
  await mustDownload([
    "mvn",
    "--batch-mode",
    "--quiet",
    `--file=${ownFile("install/pom.xml")}`,
    "dependency:copy-dependencies",
    "-DincludeScope=runtime",
    `-DoutputDirectory=${folder}`,
  ]);
}

async function installPython(folder: string): Promise<void> {
  await mustRun(["python3", "-m", "venv", folder]);
  await mustDownload([
    PYTHON,
    "-m",
    "pip",
    "install",
    "--quiet",
    "--requirement",
    ownFile("install/requirements.txt"),
  ]);
}

/** Returns the folder that Python is to look in. Throws `ProgramError` where it cannot be built. */
export async function installPythonGssapi(say: (line: string) => void): Promise<string> {
  const requirements = ownFile("install/gssapi.txt");
  await once("python-gssapi", [requirements], say, async (folder) => {
    const pip = [PYTHON, "-m", "pip", "install", "--quiet"];
    await mustRun([...pip, "--target", folder, "--requirement", requirements]);
  });
  return cached("python-gssapi");
}

/** Into a JAR: no other form of them can be in an archive of classes. */
async function compileJava(folder: string, sources: readonly string[]): Promise<void> {
  const compiled = await emptyFolder(joinPath(folder, "compiled"));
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
  await mustRun(["jar", "--create", "--file", joinPath(folder, "own.jar"), "-C", compiled, "."]);
}
