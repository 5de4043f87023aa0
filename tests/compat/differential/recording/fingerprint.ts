/** Identifies the inputs that determine Apache Kafka's responses, to detect stale recordings. */
import { parseProperties } from "../../../../lib/text/properties.ts";
import type { NodeSite } from "../../../support/processes/node_site.ts";
import { compatFile } from "../../paths.ts";

export interface Fingerprint {
  readonly "Kafka version": string;
  readonly "broker configs": string;
  /** This also covers setup requests and record contents, which a recording does not list. */
  readonly "test code": string;
}

const DIFFERENTIAL_URL = new URL("../", import.meta.url).href;

/** An import or re-export. The groups are its `type` keyword and its module. */
const IMPORT = /^(?:import|export) (type )?\{[^}]*\} from "([^"]+)";$/gm;
/** A comment that starts a line, and therefore is not part of a string or a regular expression. */
const COMMENT = /^ *(\/\/.*|\/\*[^]*?\*\/)/gm;

/** Returns the fingerprint of the suites that a module defines, for a broker at `site`. */
export async function fingerprintOf(moduleUrl: string, site: NodeSite): Promise<Fingerprint> {
  return {
    "Kafka version": await kafkaVersion(),
    "broker configs": await configsDigest(site),
    "test code": await codeDigest([moduleUrl, `${DIFFERENTIAL_URL}target.ts`], DIFFERENTIAL_URL),
  };
}

async function kafkaVersion(): Promise<string> {
  const path = compatFile("install/pom.xml");
  const found = /<kafka\.version>([^<]+)</.exec(await Deno.readTextFile(path));
  if (found === null) throw new Error(`${path} does not specify kafka.version`);
  return found[1];
}

async function configsDigest({ config, data }: NodeSite): Promise<string> {
  const lines = parseProperties(await Deno.readTextFile(config)).map(([key, value]) =>
    `${key}=${value.replaceAll(data, "(directory)").replaceAll(/:\d+\b/g, ":(port)")}`
  );
  return digestOf(lines);
}

/**
 * Hashes modules and their transitive imports under `rootUrl`. Comments, indentation and file names
 * do not affect the result.
 */
export async function codeDigest(moduleUrls: readonly string[], rootUrl: string): Promise<string> {
  const urls = new Set(moduleUrls);
  const sources: string[] = [];
  for (const url of urls) {
    const source = await Deno.readTextFile(new URL(url));
    for (const [, type, specifier] of source.matchAll(IMPORT)) {
      const { href } = new URL(specifier, url);
      if (type === undefined && href.startsWith(rootUrl)) urls.add(href);
    }
    const code = source.replaceAll(IMPORT, "").replaceAll(COMMENT, "");
    sources.push(code.replaceAll(/\s*\n\s*/g, "\n").trim());
  }
  return digestOf(sources);
}

async function digestOf(unordered: readonly string[]): Promise<string> {
  const bytes = new TextEncoder().encode(unordered.toSorted().join("\0"));
  return new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).toHex();
}
