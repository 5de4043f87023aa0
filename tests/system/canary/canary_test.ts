/**
 * Puts a unique value in every secret, in a masked field and in an encrypted topic, uses the node's features, and
 * searches all of its outputs. `ALLOWED` must agree with SECURITY.md.
 */
import { CONNECT_CONFIGS_TOPIC, CONNECT_TOPICS } from "../../../config/internal_topics.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import type { Kind, Sighting } from "./canaries.ts";
import { collectFiles, collectTopics, runCommands, waitForUploads } from "./collect.ts";
import { runConnectors } from "./connectors.ts";
import { callRoutes, consume, listRoutes } from "./routes.ts";
import { Site } from "./site.ts";
import * as workload from "./workload.ts";

/**
 * Where each kind may appear, as `PLACE: ITEM`. It must also be found in each of these places, which proves that the
 * search reaches them.
 */
const ALLOWED: Readonly<Record<Kind, readonly RegExp[]>> = {
  "static secret": [/^input/],
  "dynamic secret": [/^input/, /^disk: data\/__cluster_metadata/],
  "mirror secret": [/^input/, /^disk: data\/__cluster_metadata/],
  "credential": [/^input/, /^command: api-key create/],
  "connector secret": [
    /^input/,
    /^external system/,
    /^topic: __takhin_connect_configs/,
    /^http admin(?:-key)?: \w+ \/connect\//,
    /^http admin(?:-key)?: \w+ \/api\/v1\/connector/,
  ],
  "provided secret": [/^input/, /^external system/],
  "masked field": [
    /^external system/,
    /^topic: (?:masked|dlq\.)/,
    /^disk: data\/(?:dlq\.)?masked/,
    /^bucket: .*masked/,
    /^snapshot: .*masked/,
  ],
  "encrypted record": [
    /^external system/,
    /^topic: (?:encrypted|dlq\.)/,
    /^http (?:admin|(?:read|write|admin)-key): .*(?:records|export|searches)/i,
  ],
  "name": [/^(?!anonymized-bundle|http (?:anonymous|stranger): GET \/(?:metrics|health))/],
};

/** More positive controls. Names are not secret, so they show that a place without secrets was searched. */
const EXPECTED: Readonly<Partial<Record<Kind, readonly RegExp[]>>> = {
  "name": [
    /^log: logs\/node/,
    /^log: logs\/audit/,
    /^log: output/,
    /^topic: audit/,
    /^topic: __takhin_connect_status/,
    /^bundle/,
    /^bucket: .*\.checkpoint/,
    /^snapshot: .*settings/,
    /^kafka: DescribeConfigs/,
    /^command: config show/,
    /^command: dump-log/,
    /^http stranger: GET \/api\/v1\/me/,
    /^http view-key: GET \/registry\/subjects$/,
    /^http monitor: GET \/metrics/,
    /^http monitor: GET \/health/,
    /^http monitor: GET \/connect\/connectors\?/,
    /^http monitor: GET \/api\/v1\/configs\/broker/,
    /^http monitor: POST .*GetConfigs/,
  ],
  "masked field": [/^topic: dlq\.masked$/, /^topic: dlq\.masked-/, /^topic: .*-changelog/],
  "encrypted record": [
    /^topic: dlq\.encrypted$/,
    /^topic: dlq\.encrypted-/,
    /^topic: .*-changelog/,
    /^http read-key: GET \/api\/.*valueAs=base64/,
    /^http read-key: GET \/proxy\//,
    /^http read-key: LIVE/,
    /^http read-key: POST .*ListRecords/,
    /^http admin: POST .*export/,
  ],
};

async function useFeatures(site: Site): Promise<string[]> {
  await workload.addCallers(site);
  await workload.failAuthentication(site);
  await workload.setDynamicSecrets(site);
  await workload.produceCanaries(site);
  const [connectors] = await Promise.all([
    runConnectors(site, workload.RECORDS_PER_TOPIC),
    ...[site.masked, site.encrypted].flatMap((topic) => [
      workload.rejectJobs(site, topic),
      workload.runTopology(site, topic),
    ]),
  ]);
  await workload.setMirrorCredentials(site);
  return connectors;
}

async function collectOutputs(site: Site, connectors: string[]): Promise<void> {
  const metadata = await site.client.metadata(null);
  const copies = metadata.topics.map(({ name }) => name!)
    .filter((name) => /^dlq\.|-changelog$/.test(name));
  const withRecords = [site.masked, site.encrypted, ...copies, CONNECT_CONFIGS_TOPIC];
  const topics = [...new Set([...withRecords, ...CONNECT_TOPICS])];
  const resources = { clusterId: metadata.clusterId!, topics, connectors };
  const { GET, DELETE, ...changes } = Object.groupBy(await listRoutes(), ([method]) => method);
  await callRoutes(site, GET!, resources);
  for (const caller of ["monitor", "view-key", "read-key", "admin"]) {
    await Promise.all(withRecords.map((topic) => consume(site, caller, topic)));
  }
  await waitForUploads(site, withRecords.filter((name) => !name.endsWith("-changelog")));
  await runCommands(site);
  await callRoutes(site, Object.values(changes).flatMap((routes) => routes!), resources);
  await collectTopics(site);
  collectFiles(site, "disk", "data");
  collectFiles(site, "bucket", "bucket");
  await callRoutes(site, DELETE!, resources);
  assertEquals(await site.node.stop(), 0);
  collectFiles(site, "log", "logs");
  site.record("log", "output", JSON.stringify(site.node.log) + await site.node.stderr);
}

Deno.test("canary: secrets and protected records appear only where SECURITY.md allows", async (t) => {
  await using directory = await TemporaryDirectory.create();
  await using site = new Site(directory);
  await site.start();
  await collectOutputs(site, await useFeatures(site));
  const search = site.canaries.searcher();
  const sightings = site.outputs.flatMap(({ place, item, content }) =>
    search(content).map((each: Sighting) => ({ ...each, at: `${place}: ${item}` }))
  );
  for (const kind of Object.keys(ALLOWED) as Kind[]) {
    await t.step(kind, () => {
      const found = sightings.filter((each) => each.kind === kind);
      const leaks = found.filter(({ at }) => !ALLOWED[kind].some((place) => place.test(at)))
        .map(({ label, at, excerpt }) => `${label} leaks to ${at}: ${excerpt}`);
      const unreached = [...ALLOWED[kind], ...EXPECTED[kind] ?? []]
        .filter((place) => !found.some(({ at }) => place.test(at)))
        .map((place) => `nothing was found in ${place}`);
      const unused = site.canaries.all
        .filter((each) => each.kind === kind && !found.some(({ label }) => label === each.label))
        .map(({ label }) => `${label} was not planted`);
      assertEquals([...new Set(leaks), ...unreached, ...unused], []);
    });
  }
});
