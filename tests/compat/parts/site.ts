/** `site`: builds the documentation site, and checks its layout and searches in Chromium. */
import { VERSION } from "../../../lib/version.ts";
import { mustRun, succeeds } from "../../support/processes/run.ts";
import { compatFile } from "../paths.ts";
import { type Report, requireSame, requireTrue } from "../report.ts";
import type { Observed } from "../site/browse.ts";

/** GitHub Pages serves a project below its name. */
const BASE = "/takhin/";
const TIMEOUT_MS = 900_000;
const RANK_MAX = 3;

/** Each query, and the page that it must find. */
const SEARCHES: Readonly<Record<string, string>> = {
  "getting started": "start/quickstart",
  "docker compose": "operate/containers",
  "consumer lag": "operate/monitoring",
  "migrate from kafka": "start/migrate-from-kafka",
  "add a broker": "operate/cluster",
  "backup": "operate/backup-and-restore",
  "broker in a test": "start/testing",
  "tls sasl cluster": "security/secure-a-cluster",
  "renew a certificate": "security/rotation",
  "rolling upgrade": "operate/upgrade",
  "job retries": "develop/queues",
  "postgres cdc": "connect/postgres-source",
  "avro": "develop/schema-registry",
  "acl": "security/authorization",
  "log.retention.hours": "reference/configuration",
  "NOT_ENOUGH_REPLICAS": "operate/troubleshooting",
  "changelog": "project/CHANGELOG",
  "report a vulnerability": "project/SECURITY",
  "architecture": "project/ARCHITECTURE",
  "benchmark results": "project/bench/RESULTS",
};

async function runDeno(...args: string[]): Promise<string> {
  const output = await mustRun([Deno.execPath(), ...args], { timeoutMs: TIMEOUT_MS });
  return new TextDecoder().decode(output);
}

export async function site(report: Report): Promise<void> {
  const isBuilt = await report.check("the site builds without broken links", async () => {
    await runDeno("task", "site", "--base", BASE);
  });
  if (!isBuilt) return;
  if (!await succeeds([Deno.env.get("CHROMIUM") ?? "chromium", "--version"])) {
    return report.skip("searches", "Chromium is not installed; set CHROMIUM to its path");
  }
  const program = compatFile("site/browse.ts");
  const { title, found, cutOff }: Observed = JSON.parse(
    await runDeno("run", "--allow-all", program, BASE, ...Object.keys(SEARCHES)),
  );
  await report.check(
    "it shows the version",
    () => requireSame(title, `Takhin ${VERSION}`, "title"),
  );
  await report.check(
    "no table is cut off",
    () => requireTrue(cutOff.length === 0, cutOff.join("; ")),
  );
  for (const [query, page] of Object.entries(SEARCHES)) {
    await report.check(`a search for "${query}" finds ${page}`, () => {
      const first = found[query].slice(0, RANK_MAX);
      requireTrue(
        first.some((link) => link?.startsWith(`${BASE}${page}.html`)),
        `the first results are: ${first.join(", ")}`,
      );
    });
  }
}
