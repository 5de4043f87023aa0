import { basename } from "node:path";
import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { ARTIFACTS, CHECKSUMS_FILE } from "./artifacts.ts";
import {
  findPublished,
  NOTHING_PUBLISHED,
  planPublication,
  type Query,
  type Release,
} from "./publish.ts";

const FILES = ARTIFACTS.map(({ file }) => file);
const STABLE_FILES = ARTIFACTS.filter(({ isStable }) => isStable).map(({ file }) => file);

function buildOf(hash: string, files: readonly string[]) {
  const checksums = files.map((file) => `${hash}  ${file}\n`).join("");
  return { files, checksums, npmIntegrity: `sha512-${hash}` };
}

const RELEASE: Release = {
  version: "1.2.3",
  repository: "Example/Takhin",
  directory: "artifacts",
  ...buildOf("first", FILES),
};
const REBUILT: Release = { ...RELEASE, ...buildOf("second", FILES) };
const STABLE_ONLY: Release = { ...RELEASE, ...buildOf("first", STABLE_FILES) };
const PLAN = planPublication(RELEASE, NOTHING_PUBLISHED);

/** Models GitHub releases and the npm registry. Pushes to the container registry can always be repeated. */
class Registries {
  github: { isDraft: boolean; assets: Map<string, string> } | null = null;
  npm: string | null = null;

  readonly query: Query = ([program, , verb]) => {
    const found = (stdout: string) => Promise.resolve({ code: 0, stdout, stderr: "" });
    const missing = (stderr: string) => Promise.resolve({ code: 1, stdout: "", stderr });
    const { github, npm } = this;
    if (program === "npm") return npm === null ? missing("npm error code E404") : found(`${npm}\n`);
    if (github === null) return missing("release not found");
    if (verb === "download") return found(github.assets.get(CHECKSUMS_FILE)!);
    const assets = [...github.assets.keys()].map((name) => ({ name }));
    return found(JSON.stringify({ isDraft: github.isDraft, assets }));
  };

  /** Runs at most `limit` commands, and returns their programs. */
  async publish(release: Release, limit = Infinity): Promise<Set<string>> {
    const plan = planPublication(release, await findPublished(release, this.query)).slice(0, limit);
    for (const [program, , verb, ...args] of plan) {
      if (program === "npm") {
        assertEquals(this.npm, null, "npm rejects a version that exists");
        this.npm = release.npmIntegrity;
      } else if (program === "gh" && verb === "create") {
        assertEquals(this.github, null, "GitHub would create a second draft");
        this.github = { isDraft: args.includes("--draft"), assets: new Map() };
      } else if (program === "gh" && verb === "upload") {
        const files = args.filter((arg) => arg.startsWith(release.directory));
        for (const file of files) this.github!.assets.set(basename(file), release.checksums);
      } else if (verb === "delete-asset") assert(this.github!.assets.delete(args.at(-1)!));
      else if (program === "gh") this.github!.isDraft = false;
    }
    return new Set(plan.map(([program]) => program));
  }

  assertComplete({ files, checksums, npmIntegrity }: Release): void {
    const assets = new Map([...files, CHECKSUMS_FILE].map((file) => [file, checksums]));
    assertEquals([this.github, this.npm], [{ isDraft: false, assets }, npmIntegrity]);
  }
}

Deno.test("publish: a second run completes a release that failed after any command", async () => {
  for (let limit = 0; limit < PLAN.length; limit++) {
    const registries = new Registries();
    await registries.publish(RELEASE, limit);
    if (registries.github?.isDraft === false) registries.assertComplete(RELEASE);
    await registries.publish(RELEASE);
    registries.assertComplete(RELEASE);
    assertEquals(await registries.publish(RELEASE), new Set(["docker", "helm"]));
  }
});

Deno.test("publish: another build replaces a draft only until npm has the package", async () => {
  for (let limit = 0; limit <= PLAN.length; limit++) {
    const registries = new Registries();
    await registries.publish(RELEASE, limit);
    if (registries.npm === null) {
      await registries.publish(REBUILT);
      registries.assertComplete(REBUILT);
    } else await assertRejects(() => registries.publish(REBUILT), Error, "from another build");
  }
});

Deno.test("publish: a preview that passes later does not change a completed release", async () => {
  const registries = new Registries();
  await registries.publish(STABLE_ONLY);
  registries.assertComplete(STABLE_ONLY);
  assertEquals(await registries.publish(RELEASE), new Set());
  await assertRejects(() => registries.publish(REBUILT), Error, "GitHub has version 1.2.3");
});

Deno.test("publish: a preview that fails in a rerun is deleted from the draft", async () => {
  const registries = new Registries();
  await registries.publish(RELEASE, PLAN.findIndex((command) => command.includes("edit")));
  await registries.publish(STABLE_ONLY);
  registries.assertComplete(STABLE_ONLY);
});

Deno.test("publish: a release that was created on the website receives the files", async () => {
  const registries = new Registries();
  registries.github = { isDraft: false, assets: new Map() };
  await registries.publish(RELEASE);
  registries.assertComplete(RELEASE);
});

Deno.test("findPublished() does not mistake a failed query for a missing release", async () => {
  const query: Query = () => Promise.resolve({ code: 1, stdout: "", stderr: "HTTP 502" });
  await assertRejects(() => findPublished(RELEASE, query), Error, "HTTP 502");
});

Deno.test("planPublication() uses lowercase names in the container registry", () => {
  assertEquals([...new Set(PLAN.flat().filter((word) => word.includes("ghcr.io")))], [
    "ghcr.io/example/takhin:1.2.3-amd64",
    "ghcr.io/example/takhin:1.2.3-arm64",
    "ghcr.io/example/takhin:1.2.3",
    "oci://ghcr.io/example/charts",
  ]);
});

Deno.test("planPublication() does not make a prerelease the latest version", () => {
  const flagsOf = (version: string) =>
    planPublication({ ...RELEASE, version }, NOTHING_PUBLISHED).flat()
      .filter((word) => /^--(prerelease|tag)=/.test(word));
  assertEquals(flagsOf("1.2.3"), ["--prerelease=false", "--tag=latest"]);
  assertEquals(flagsOf("1.2.3-rc.1"), ["--prerelease=true", "--tag=next"]);
});
