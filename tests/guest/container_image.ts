/** Builds the container image with the guest's Docker, and runs its smoke test there. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { shellWord } from "../../lib/text/printable.ts";
import { checkImage, copyProgram, type Engine } from "../executable/image.ts";
import { codeBlocks } from "../support/guides/code_blocks.ts";
import { freePort } from "../support/processes/ports.ts";
import { mustRun } from "../support/processes/run.ts";
import { PROJECT } from "../support/processes/spawn.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";
import type { Guest } from "./guest.ts";

/** Passed as `TAKHIN_COMMIT`. It differs from the clone's commit, which is the default. */
const COMMIT = "c".repeat(40);

/** Returns the only shell block of a guide that contains `text`. */
export function guideCommand(text: string, page = "docs/operate/containers.md"): string {
  const blocks = codeBlocks(page, "sh").filter((block) => block.includes(text));
  assertEquals(blocks.length, 1, `the number of blocks with "${text}" in ${page}`);
  return blocks[0].trim();
}

/** The build stage needs a registry, so its last command runs on the host. */
async function runBuildStage(guest: Guest): Promise<void> {
  await using stage = await TemporaryDirectory.create();
  await Deno.symlink(PROJECT, stage.join("src"));
  const [, recipe] = (await Deno.readTextFile(`${PROJECT}deploy/Containerfile`)).split(/^FROM /m);
  const command = recipe.split(/^RUN /m).at(-1)!.replaceAll(" /", ` ${shellWord(stage.path)}/`);
  await mustRun(["sh", "-c", command], { env: { TAKHIN_COMMIT: COMMIT } });
  await guest.copy(["out"], "/srv/build", stage.path);
}

/** Runs a guide's `docker build`, with the host's result in place of the build stage. */
export async function buildAsInGuide(guest: Guest, page?: string): Promise<void> {
  await guest.shell(`${guideCommand("docker build", page)} --build-context build=/srv/build`);
}

/** Returns the versions of Docker and Compose. */
export async function buildImage(guest: Guest): Promise<string> {
  await Promise.all([
    guest.shell("docker import /opt/base.tar debian:stable-slim"),
    runBuildStage(guest),
  ]);
  await buildAsInGuide(guest);
  return await guest.shell(`printf 'Docker %s, Compose %s' \\
    "$(docker version --format '{{.Server.Version}}')" "$(docker compose version --short)"`);
}

/** Runs the steps of `deno task smoke --image` that use Docker. */
export async function smokeTestImage(guest: Guest): Promise<void> {
  const engine: Engine = {
    // SSH passes a command to a shell, so the arguments are quoted again.
    docker: ["bash", "-c", `exec env ${guest.loginCommand} docker "\${@@Q}"`, "docker"],
    async freePort() {
      const port = freePort();
      await guest.forward(port, port);
      return port;
    },
  };
  await checkImage("takhin", COMMIT, engine);
  await guest.shell(`${await copyProgram("takhin", "/srv/program", engine)} version`);
  // Other images copy this one file.
  const copied = "cp /usr/local/libexec/takhin/takhin /tmp && /tmp/takhin version";
  await guest.shell(`docker run --rm takhin sh -c ${shellWord(copied)}`);
  assertEquals(await guest.shell("docker ps --all --quiet; docker volume ls --quiet"), "");
}
