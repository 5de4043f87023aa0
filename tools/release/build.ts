/** Builds one artifact of a release. No tracked file is modified, so the build reports a clean commit. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { buildCommit } from "../../npm/commit.js";
import { mustRun } from "../../tests/support/processes/run.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { type Artifact, imageRepository, localImage, VERSION } from "./artifacts.ts";
import { execute } from "./execute.ts";

/**
 * Archives the executable `takhin` in a directory with its licenses. An archive preserves the execute
 * bit, which workflow artifacts and release assets do not.
 */
export async function archiveExecutable(directory: string, output: string): Promise<void> {
  const licenses = await mustRun([join(directory, "takhin"), "version", "--licenses"]);
  await Deno.writeFile(join(directory, "THIRD_PARTY_LICENSES.txt"), licenses);
  await Deno.copyFile(join(PROJECT, "LICENSE"), join(directory, "LICENSE"));
  const files = ["takhin", "LICENSE", "THIRD_PARTY_LICENSES.txt"];
  // Without this variable, tar on macOS adds a `._` file for extended attributes.
  const env = { COPYFILE_DISABLE: "1" };
  await execute(["tar", "-czf", output, "-C", directory, ...files], { env });
}

async function buildExecutable({ platform, task }: Artifact, work: string, output: string) {
  if (platform !== Deno.build.target) {
    throw new Error(`the build runs the executable, so it needs a ${platform} machine`);
  }
  await execute([Deno.execPath(), "task", task!, "--output", join(work, "takhin")]);
  await archiveExecutable(work, output);
}

async function buildImage(architecture: string, work: string, output: string, repository: string) {
  const commit = buildCommit(PROJECT);
  if (commit === null) throw new Error("failed to determine the commit; build in a Git clone");
  const labels = { source: `https://github.com/${repository}`, revision: commit, version: VERSION };
  await execute([
    ...["docker", "build", "--file=deploy/Containerfile", `--platform=linux/${architecture}`],
    ...[`--tag=${localImage(architecture)}`, `--build-arg=TAKHIN_COMMIT=${commit}`],
    ...Object.entries(labels).map(([key, text]) =>
      `--label=org.opencontainers.image.${key}=${text}`
    ),
    ".",
  ]);
  const archive = join(work, "image.tar");
  await execute(["docker", "save", `--output=${archive}`, localImage(architecture)]);
  await execute(["gzip", archive]);
  await Deno.copyFile(`${archive}.gz`, output);
}

/** Returns `package.json` with the `repository.url` that trusted publishing requires. */
export function withSourceRepository(manifest: string, repository: string): string {
  const source = { type: "git", url: `git+https://github.com/${repository}.git` };
  return `${JSON.stringify({ ...JSON.parse(manifest), repository: source }, null, 2)}\n`;
}

/** Packs a clone, so that the build's dependencies and output stay out of the working tree. */
async function buildPackage(work: string, output: string, repository?: string): Promise<void> {
  const cwd = join(work, "clone");
  await execute(["git", "-c", "advice.detachedHead=false", "clone", "--quiet", PROJECT, cwd]);
  if (repository !== undefined) {
    // Otherwise, the package would report its commit as dirty.
    await execute(["git", "update-index", "--assume-unchanged", "package.json"], { cwd });
    const path = join(cwd, "package.json");
    await Deno.writeTextFile(path, withSourceRepository(await Deno.readTextFile(path), repository));
  }
  await execute(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], { cwd });
  await execute(["npm", "pack", "--loglevel=warn", `--pack-destination=${work}`], { cwd });
  await Deno.copyFile(join(work, `takhin-${VERSION}.tgz`), output);
}

/** Returns the chart's `values.yaml` with a default for `image.repository`. */
export function withImageRepository(values: string, image: string): string {
  const required = /^ {2}# Required: .*\n {2}repository: ""$/m;
  if (!required.test(values)) throw new Error("values.yaml has no required image.repository");
  return values.replace(required, `  repository: ${image}`);
}

async function buildChart(work: string, output: string, repository: string): Promise<void> {
  const chart = join(work, "takhin");
  cpSync(join(PROJECT, "deploy/helm/takhin"), chart, { recursive: true });
  const path = join(chart, "values.yaml");
  const values = withImageRepository(await Deno.readTextFile(path), imageRepository(repository));
  await Deno.writeTextFile(path, values);
  await execute(["helm", "package", chart, "--destination", work]);
  await Deno.copyFile(join(work, `takhin-${VERSION}.tgz`), output);
}

/** Writes the artifact into a directory. Only the image and the chart require `repository`. */
export async function build(
  artifact: Artifact,
  directory: string,
  repository?: string,
): Promise<void> {
  const { kind, file, platform } = artifact;
  await using work = await TemporaryDirectory.create();
  await Deno.mkdir(directory, { recursive: true });
  const output = join(directory, file);
  if (kind === "executable") await buildExecutable(artifact, work.path, output);
  else if (kind === "image") await buildImage(platform!, work.path, output, repository!);
  else if (kind === "npm") await buildPackage(work.path, output, repository);
  else await buildChart(work.path, output, repository!);
  console.log(`wrote ${output}`);
}
