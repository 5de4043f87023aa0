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

const RELEASE: Release = {
  version: "1.2.3",
  repository: "Example/Takhin",
  directory: "artifacts",
  checksums: "checksums of the first build\n",
  npmIntegrity: "sha512-first",
};
const REBUILT: Release = { ...RELEASE, checksums: "others\n", npmIntegrity: "sha512-second" };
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

  /** Runs at most `limit` commands, and returns their number. */
  async publish(release: Release, limit = Infinity): Promise<number> {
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
      } else if (program === "gh") this.github!.isDraft = false;
    }
    return plan.length;
  }

  assertComplete({ checksums, npmIntegrity }: Release): void {
    const files = [...ARTIFACTS.map(({ file }) => file), CHECKSUMS_FILE];
    const assets = new Map(files.map((file) => [file, checksums]));
    assertEquals([this.github, this.npm], [{ isDraft: false, assets }, npmIntegrity]);
  }
}

Deno.test("publish: a second run completes a release that failed after any command", async () => {
  for (let limit = 0; limit < PLAN.length; limit++) {
    const registries = new Registries();
    await registries.publish(RELEASE, limit);
    assert(registries.github?.isDraft !== false, `the release is public after ${limit} commands`);
    await registries.publish(RELEASE);
    registries.assertComplete(RELEASE);
    assertEquals(await registries.publish(RELEASE), 0);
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

Deno.test("publish: without an npm token, a later run adds only the package of the same build", async () => {
  const registries = new Registries();
  await registries.publish({ ...RELEASE, npmIntegrity: null });
  registries.assertComplete({ ...RELEASE, npmIntegrity: null });
  await assertRejects(() => registries.publish(REBUILT), Error, "GitHub has version 1.2.3");
  assertEquals(await registries.publish(RELEASE), 1);
  registries.assertComplete(RELEASE);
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
