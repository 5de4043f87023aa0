/**
 * Plans the commands that publish a release. A run can fail after any of them, so the plan starts from
 * what is already published. A completed GitHub release never changes.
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
  /** The artifacts to publish. */
  readonly files: readonly string[];
  /** The content of the checksum file. */
  readonly checksums: string;
  /** The checksum of the npm package. */
  readonly npmIntegrity: string;
}

export interface Published {
  /** The files of the tag's GitHub release, which may be a draft. Null if there is no release. */
  readonly files: readonly string[] | null;
  /** The checksum file of a completed GitHub release. */
  readonly checksums: string | null;
  readonly npmIntegrity: string | null;
}

export const NOTHING_PUBLISHED: Published = {
  files: null,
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
  const integrity = await read(npmView, /\bE404\b/);
  return {
    files: view?.assets.map(({ name }) => name) ?? null,
    checksums: isComplete ? await read(download) : null,
    npmIntegrity: integrity?.trim() || null,
  };
}

/** These commands can be repeated, so the registry is not queried. */
function pushImageAndChart({ version, repository, directory, files }: Release): Command[] {
  const architectures = IMAGE_ARCHITECTURES.filter((each) => files.includes(imageFile(each)));
  if (architectures.length === 0) return [];
  const pushChart = ["helm", "push", join(directory, CHART_FILE), chartRegistry(repository)];
  const image = `${imageRepository(repository)}:${version}`;
  const tagOf = (architecture: string) => `${image}-${architecture}`;
  return [
    ...architectures.flatMap((architecture) => [
      ["docker", "load", `--input=${join(directory, imageFile(architecture))}`],
      ["docker", "tag", localImage(architecture), tagOf(architecture)],
      ["docker", "push", tagOf(architecture)],
    ]),
    ["docker", "buildx", "imagetools", "create", "--tag", image, ...architectures.map(tagOf)],
    ...files.includes(CHART_FILE) ? [pushChart] : [],
  ];
}

/** Returns the remaining commands. Throws if they would mix these artifacts with those of another build. */
export function planPublication(release: Release, published: Published): Command[] {
  const { version, repository, directory, files } = release;
  for (const key of ["checksums", "npmIntegrity"] as const) {
    // A rerun can have more lines, for previews that have passed since the release was completed.
    const lines = release[key].split("\n");
    if (published[key]?.split("\n").every((line) => lines.includes(line)) ?? true) continue;
    throw new Error(
      `${key === "checksums" ? "GitHub" : "npm"} has version ${version} from another build; ` +
        "release a new version",
    );
  }
  const isPrerelease = version.includes("-");
  const tag = isPrerelease ? "next" : "latest";
  // npm logs the reason for a failed OIDC token exchange only at this level.
  const npm = published.npmIntegrity !== null ? [] : [
    ["npm", "publish", join(directory, NPM_FILE), `--tag=${tag}`, "--loglevel=verbose"],
  ];
  const uploaded = ARTIFACTS.map(({ file }) => file).filter((it) => published.files?.includes(it));
  if (published.checksums !== null) {
    return [...npm, ...pushImageAndChart({ ...release, files: uploaded })];
  }
  const notes = `See https://github.com/${repository}/blob/v${version}/CHANGELOG.md`;
  const draft = [
    ...["--draft", "--verify-tag", `--prerelease=${isPrerelease}`],
    ...[`--title=Takhin v${version}`, `--notes=${notes}`],
  ];
  const upload = (...files: string[]) =>
    gh(release, "upload", "--clobber", ...files.map((file) => join(directory, file)));
  return [
    ...published.files === null ? [gh(release, "create", ...draft)] : [],
    // Only publishing verifies npm's trusted publisher, so nothing may be public before it.
    ...npm,
    ...uploaded.filter((file) => !files.includes(file))
      .map((file) => gh(release, "delete-asset", "--yes", file)),
    upload(...files),
    upload(CHECKSUMS_FILE),
    gh(release, "edit", "--draft=false"),
    // These are previews, so their failure must not block the release.
    ...pushImageAndChart(release),
  ];
}
