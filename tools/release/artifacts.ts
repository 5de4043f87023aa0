/** The artifacts of a release, and the names under which they are published. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import project from "../../deno.json" with { type: "json" };
import { TARGETS } from "../targets.ts";

export const VERSION: string = project.version;

/** The architectures of the container image, as Docker names them. */
export const IMAGE_ARCHITECTURES: readonly string[] = ["amd64", "arm64"];

export const NPM_FILE = `takhin-${VERSION}.tgz`;
/** Helm's default name would be that of the npm package. */
export const CHART_FILE = `takhin-chart-${VERSION}.tgz`;
export const CHECKSUMS_FILE = "SHA256SUMS";

export const imageFile = (architecture: string): string => `takhin-image-${architecture}.tar.gz`;

/** The name under which `docker load` restores the image from its file. */
export const localImage = (architecture: string): string => `takhin:${VERSION}-${architecture}`;

export interface Artifact {
  /** The argument of `deno task release build`. */
  readonly name: string;
  readonly kind: "executable" | "image" | "npm" | "chart";
  readonly file: string;
  /** The target of an executable, or the architecture of an image. */
  readonly platform?: string;
  /** The task that builds an executable. */
  readonly task?: "bundle" | "compile";
  /** A release requires the artifacts that docs/reference/maturity.md lists as stable. */
  readonly isStable?: boolean;
}

export const ARTIFACTS: readonly Artifact[] = [
  ...TARGETS.filter(({ os }) => os === "linux").map(({ name, cpu }): Artifact => ({
    name: `bundle-${name}`,
    kind: "executable",
    file: `takhin-bundle-${name}.tar.gz`,
    platform: name,
    task: "bundle",
    isStable: cpu === "x64",
  })),
  ...TARGETS.map(({ name }): Artifact => (
    { name, kind: "executable", file: `takhin-${name}.tar.gz`, platform: name, task: "compile" }
  )),
  ...IMAGE_ARCHITECTURES.map((platform): Artifact => (
    { name: `image-${platform}`, kind: "image", file: imageFile(platform), platform }
  )),
  { name: "npm", kind: "npm", file: NPM_FILE, isStable: true },
  { name: "chart", kind: "chart", file: CHART_FILE },
];

/** Returns the artifacts in a directory that can be published. Throws if a stable one is missing. */
export function findArtifacts(directory: string): Artifact[] {
  const found = ARTIFACTS.filter(({ file }) => existsSync(join(directory, file)));
  const missing = ARTIFACTS.filter((artifact) => artifact.isStable && !found.includes(artifact));
  if (missing.length > 0) {
    const files = missing.map(({ file }) => file).join(", ");
    throw new Error(`${directory} lacks ${files}; check the build and its smoke test`);
  }
  // The chart would install an image that does not exist.
  const hasImage = found.some(({ kind }) => kind === "image");
  return found.filter(({ kind }) => kind !== "chart" || hasImage);
}

/** Registries reject uppercase letters, which GitHub allows in `OWNER/NAME`. */
export function imageRepository(repository: string): string {
  return `ghcr.io/${repository.toLowerCase()}`;
}

/** Helm appends the chart's name to this location. */
export function chartRegistry(repository: string): string {
  return `oci://ghcr.io/${repository.split("/")[0].toLowerCase()}/charts`;
}
