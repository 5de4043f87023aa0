/**
 * Plans the commands that publish a release. A run can fail after any of them, so the plan starts from
 * what is already published. The GitHub release is completed last, and then it never changes.
 */
import { join } from "node:path";
import type { ProgramResult } from "../../tests/support/processes/run.ts";
import {
  ARTIFACTS,
  CHART_FILE,
  chartRegistry,
  CHECKSUMS_FILE,
  IMAGE_ARCHITECTURES,
  imageFile,
  imageRepository,
  localImage,
  NPM_FILE,
} from "./artifacts.ts";

export interface Release {
  readonly version: string;
  /** `OWNER/NAME` on GitHub. */
  readonly repository: string;
  /** The directory with the artifacts. */
  readonly directory: string;
  /** The content of the checksum file. */
  readonly checksums: string;
  /** The checksum of the npm package. Null if the package is not to go to the npm registry. */
  readonly npmIntegrity: string | null;
}

export interface Published {
  /** Whether the tag has a GitHub release, which may be a draft. */
  readonly hasRelease: boolean;
  /** The checksum file of a completed GitHub release. */
  readonly checksums: string | null;
  readonly npmIntegrity: string | null;
}

export const NOTHING_PUBLISHED: Published = {
  hasRelease: false,
  checksums: null,
  npmIntegrity: null,
};

type Command = readonly string[];

export type Query = (command: Command) => Promise<ProgramResult>;

function gh({ version, repository }: Release, verb: string, ...args: string[]): Command {
  return ["gh", "release", verb, `v${version}`, `--repo=${repository}`, ...args];
}

/** Throws if a query fails for any reason other than a missing release or package. */
export async function findPublished(release: Release, query: Query): Promise<Published> {
  const read = async (command: Command, notFound?: RegExp) => {
    const { code, stdout, stderr } = await query(command);
    if (code === 0) return stdout;
    if (notFound?.test(stderr)) return null;
    throw new Error(`${command.join(" ")} exited with ${code}: ${stderr}`);
  };
  const json = await read(gh(release, "view", "--json=isDraft,assets"), /release not found/);
  const view: { isDraft: boolean; assets: { name: string }[] } | null = JSON.parse(json ?? "null");
  // A release that was created on GitHub's website is not a draft, but has no files yet.
  const isComplete = view?.isDraft === false &&
    view.assets.some(({ name }) => name === CHECKSUMS_FILE);
  const download = gh(release, "download", `--pattern=${CHECKSUMS_FILE}`, "--output=-");
  const npmView = ["npm", "view", `takhin@${release.version}`, "dist.integrity"];
  const integrity = release.npmIntegrity === null ? null : await read(npmView, /\bE404\b/);
  return {
    hasRelease: view !== null,
    checksums: isComplete ? await read(download) : null,
    npmIntegrity: integrity?.trim() || null,
  };
}

function pushImage({ version, repository, directory }: Release): Command[] {
  const image = `${imageRepository(repository)}:${version}`;
  const tagOf = (architecture: string) => `${image}-${architecture}`;
  return [
    ...IMAGE_ARCHITECTURES.flatMap((architecture) => [
      ["docker", "load", `--input=${join(directory, imageFile(architecture))}`],
      ["docker", "tag", localImage(architecture), tagOf(architecture)],
      ["docker", "push", tagOf(architecture)],
    ]),
    ["docker", "buildx", "imagetools", "create", "--tag", image, ...IMAGE_ARCHITECTURES.map(tagOf)],
  ];
}

/** Returns the remaining commands. Throws if they would mix these artifacts with those of another build. */
export function planPublication(release: Release, published: Published): Command[] {
  const { version, repository, directory } = release;
  for (const key of ["checksums", "npmIntegrity"] as const) {
    if (published[key] === null || published[key] === release[key]) continue;
    throw new Error(
      `${key === "checksums" ? "GitHub" : "npm"} has version ${version} from another build; ` +
        "release a new version",
    );
  }
  const isPrerelease = version.includes("-");
  const npm = release.npmIntegrity === null || published.npmIntegrity !== null ? [] : [
    ["npm", "publish", join(directory, NPM_FILE), `--tag=${isPrerelease ? "next" : "latest"}`],
  ];
  if (published.checksums !== null) return npm;
  const notes = `See https://github.com/${repository}/blob/v${version}/CHANGELOG.md`;
  const draft = [
    ...["--draft", "--verify-tag", `--prerelease=${isPrerelease}`],
    ...[`--title=Takhin v${version}`, `--notes=${notes}`],
  ];
  const upload = (...files: string[]) =>
    gh(release, "upload", "--clobber", ...files.map((file) => join(directory, file)));
  return [
    ...published.hasRelease ? [] : [gh(release, "create", ...draft)],
    upload(...ARTIFACTS.map(({ file }) => file)),
    ...pushImage(release),
    ["helm", "push", join(directory, CHART_FILE), chartRegistry(repository)],
    // npm never accepts a version twice, so it follows the steps that can be repeated.
    ...npm,
    upload(CHECKSUMS_FILE),
    gh(release, "edit", "--draft=false"),
  ];
}
