/** Checks that a tag names the version of everything that it publishes. */
import { parseYaml } from "../../lib/text/yaml.ts";
import packageJson from "../../package.json" with { type: "json" };
import { VERSION } from "./artifacts.ts";

/** Semantic versions without build metadata, because an image tag cannot contain `+`. */
const TAG = /^v\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$/;

/** Maps each place that declares the version to its value. */
export function declaredVersions(): Record<string, string> {
  const path = new URL("../../deploy/helm/takhin/Chart.yaml", import.meta.url);
  const chart = parseYaml(Deno.readTextFileSync(path)) as Record<string, string>;
  return {
    "version in deno.json": VERSION,
    "version in package.json": packageJson.version,
    "version in Chart.yaml": chart.version,
    "appVersion in Chart.yaml": chart.appVersion,
  };
}

/** Throws unless the tag is `v` followed by each of the versions. */
export function verifyTag(tag: string, versions: Readonly<Record<string, string>>): void {
  if (!TAG.test(tag)) throw new Error(`invalid tag ${tag}: use a name like v1.2.3 or v1.2.3-rc.1`);
  const mismatches = Object.entries(versions).filter(([, version]) => `v${version}` !== tag);
  if (mismatches.length === 0) return;
  const found = mismatches.map(([place, version]) => `${place} is ${version}`).join(", ");
  throw new Error(`the tag is ${tag}, but ${found}; commit the new version and move the tag`);
}
