/** Tests the logic of the image's smoke test. A stand-in replaces Docker, so no image is involved. */
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { VERSION } from "../../tools/release/artifacts.ts";
import { takhinCommand } from "../support/processes/takhin.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";
import { checkImage, copyProgram } from "./image.ts";

const COMMIT = "a".repeat(40);
const STAND_IN_FILES = ["docker", "takhin", "user"];

const quote = (word: string) => `'${word.replaceAll("'", "'\\''")}'`;
const filesIn = ({ path }: TemporaryDirectory) =>
  [...Deno.readDirSync(path)].map(({ name }) => name).sort();

/** Returns the path of the stand-in. `start` is the shell command that replaces `takhin start`. */
async function installDocker(directory: TemporaryDirectory, start: string): Promise<string> {
  const version = quote(JSON.stringify({ version: VERSION, commit: COMMIT }));
  const program = `#!/bin/sh\nif [ "$1" = version ]; then echo ${version}; else ${start}; fi\n`;
  const script = await Deno.readFile(new URL("docker_stand_in.sh", import.meta.url));
  await Deno.writeTextFile(directory.join("takhin"), program, { mode: 0o755 });
  await Deno.writeTextFile(directory.join("user"), "10001\n");
  await Deno.writeFile(directory.join("docker"), script, { mode: 0o755 });
  return directory.join("docker");
}

Deno.test("checkImage() accepts a working node, and removes its containers and volume", async () => {
  await using directory = await TemporaryDirectory.create();
  const docker = await installDocker(
    directory,
    `exec ${takhinCommand().map(quote).join(" ")} "$@"`,
  );
  await checkImage("takhin", COMMIT, docker);
  assertEquals(filesIn(directory), STAND_IN_FILES);
});

Deno.test("checkImage() rejects an image of another commit", async () => {
  await using directory = await TemporaryDirectory.create();
  const docker = await installDocker(directory, "exit 1");
  await assertRejects(() => checkImage("takhin", "b".repeat(40), docker), Error, COMMIT);
});

Deno.test("checkImage() reports the error output of a container that fails to start", async () => {
  await using directory = await TemporaryDirectory.create();
  const docker = await installDocker(directory, "echo permission denied >&2; exit 1");
  await assertRejects(() => checkImage("takhin", COMMIT, docker), Error, "permission denied");
  assertEquals(filesIn(directory), STAND_IN_FILES);
});

Deno.test("checkImage() rejects an image that runs as root", async () => {
  await using directory = await TemporaryDirectory.create();
  const docker = await installDocker(directory, "echo takhin is ready; exec sleep 600");
  await Deno.writeTextFile(directory.join("user"), "0\n");
  await assertRejects(() => checkImage("takhin", COMMIT, docker), Error, "the container's user");
  assertEquals(filesIn(directory), STAND_IN_FILES);
});

Deno.test("copyProgram() copies the bundle, and removes its container", async () => {
  await using directory = await TemporaryDirectory.create();
  await copyProgram("takhin", directory.join("copy"), await installDocker(directory, "exit 1"));
  assertEquals(filesIn(directory), ["copy", ...STAND_IN_FILES]);
});
