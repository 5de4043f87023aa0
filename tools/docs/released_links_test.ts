/** Deployed releases keep showing their links in alerts, errors and unit files. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { resolves, ROOT } from "./repository_files.ts";

/** Add the new ones of each release, and remove none. A moved page leaves a forwarding page. */
const RELEASED_LINKS = [
  "concepts/replication-and-durability.md#wrong-clocks",
  "connect/operations.md#monitoring",
  "develop/schema-registry.md#the-_schemas-topic",
  "operate/containers.md",
  "operate/deploy.md",
  "operate/disaster-recovery.md",
  "operate/kubernetes.md",
  "operate/many-cores.md",
  "operate/monitoring.md",
  "operate/monitoring.md#internal-topics",
  "operate/monitoring.md#metrics",
  "operate/restore-from-object-store.md",
  "operate/store-ownership.md",
  "operate/troubleshooting.md#a-certificate-expires-or-a-reload-fails",
  "operate/troubleshooting.md#a-connector-fails",
  "operate/troubleshooting.md#a-node-or-cluster-is-down",
  "operate/troubleshooting.md#a-node-or-link-is-faulty",
  "operate/troubleshooting.md#consumer-lag-grows",
  "operate/troubleshooting.md#corrupt-replicas-and-metadata",
  "operate/troubleshooting.md#dead-letters-are-blocked",
  "operate/troubleshooting.md#disk-full-or-failed",
  "operate/troubleshooting.md#first-steps",
  "operate/troubleshooting.md#hanging-and-in-doubt-transactions",
  "operate/troubleshooting.md#high-latency",
  "operate/troubleshooting.md#log-lines-are-missing",
  "operate/troubleshooting.md#memory-or-a-budget-is-filling-up",
  "operate/troubleshooting.md#metrics-are-missing",
  "operate/troubleshooting.md#mirroring-fails",
  "operate/troubleshooting.md#missing-promise",
  "operate/troubleshooting.md#no-active-controller",
  "operate/troubleshooting.md#offline-partitions",
  "operate/troubleshooting.md#requests-fail",
  "operate/troubleshooting.md#the-cluster-cannot-lose-a-node",
  "operate/troubleshooting.md#the-node-exits",
  "operate/troubleshooting.md#tiered-storage-fails",
  "operate/troubleshooting.md#under-replicated-partitions",
  "reference/certificate-renewal.md",
  "reference/health-codes.md#replicas-on-one-machine",
  "reference/many-cores.md",
  "reference/mixed-clusters.md",
  "reference/mixed-clusters.md#a-static-quorum-that-became-dynamic",
  "reference/mixed-clusters.md#after-the-migration",
  "reference/upgrade-notes.md",
  "security/certificate-renewal.md",
  "security/encryption-at-rest.md#missing-or-incorrect-keys",
  "start/migrate-from-kafka.md",
  "start/migration-details.md#a-static-quorum-that-became-dynamic",
  "start/migration-details.md#after-the-migration",
];

Deno.test("links: every page and anchor that a release links to still exists", () => {
  assertEquals(RELEASED_LINKS.filter((link) => !resolves(new URL(`docs/${link}`, ROOT))), []);
});
