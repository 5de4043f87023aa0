/**
 * Benchmarks metrics and the console, in a real browser, on a node with thousands of topics and
 * groups.
 */
import { commitOffsets } from "../../client/admin/group_offsets.ts";
import { LatencyProbe } from "../../tests/support/load/latency_probe.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { type Browser, findBrowser, openBrowser, type Page } from "../../tests/web/browser.ts";
import { cpuSeconds } from "../brokers/process_usage.ts";
import { fillTopic } from "../loads/fill_topic.ts";
import { type Part, scaled } from "../parts/part.ts";
import { UnsupportedError } from "../programs.ts";
import { below, median, Results } from "../results.ts";
import { elapsedMs } from "../time.ts";
import { type HttpNode, withHttpNodes } from "./http_node.ts";

const TOPICS = 5_000;
const TOPICS_PER_REQUEST = 1_000;
const PARTITIONS = 2;
const GROUPS = 15_000;

/** The test records have old timestamps, so retention would delete them. */
const INFINITE_RETENTION = { "retention.ms": "-1" };

const SCRAPES = 7;
/** How long the coordinator gets to load the groups after a restart. */
const LOAD_MS = 8_000;
/** How long CPU usage is measured, with and without an open page. */
const IDLE_MS = 10_000;
/** It includes one refresh of the lists that the overview polls least often. */
const OPEN_MS = 120_000;
/** The first view of the overview also samples all offsets twice, and computes the lag of all groups. */
const FIRST_VIEW_MS = 10_000;

const UNDER_ONE_SECOND = below(1000, "under 1 s");

/** For each view, a pattern that matches one of its first rows. */
const VIEWS: Readonly<Record<string, RegExp>> = {
  "topics": /^topic-\d+$/,
  "groups": /^group-\d+$/,
  "topics/topic-0": /^\d{4}-\d\d-\d\d /,
  "groups/group-0": /^topic-0$/,
  "overview": /^topic-\d+$/,
  "brokers": /127\.0\.0\.1:\d+/,
};

/** Creates topics and consumer groups. Each group has lag on one topic. */
async function populate({ broker }: HttpNode, topics: number, groups: number): Promise<void> {
  const names = Array.from({ length: topics }, (_, i) => `topic-${i}`);
  for (let i = 0; i < topics; i += TOPICS_PER_REQUEST) {
    await broker.createTopics(
      names.slice(i, i + TOPICS_PER_REQUEST),
      PARTITIONS,
      INFINITE_RETENTION,
    );
  }
  await broker.withClient(async (client) => {
    for (let i = 0; i < groups; i++) {
      const topic = names[i % topics];
      if (i < topics) await fillTopic(broker, topic, PARTITIONS, 1);
      const offsets = [0, 1].map((partition) => ({ topic, partition, offset: 0 }));
      await commitOffsets(client, `group-${i}`, offsets);
    }
  });
}

async function recordScrapes(results: Results, node: HttpNode, name: string): Promise<void> {
  await using probe = await LatencyProbe.start(node.broker.address);
  const times: number[] = [];
  const waits: number[] = [];
  for (let i = 0; i < SCRAPES; i++) {
    await probe.stats();
    times.push(await elapsedMs(() => node.request("/metrics")));
    waits.push((await probe.stats()).longestMs);
    await sleep(1_000); // An immediate scrape would get the cached response.
  }
  results.record(
    { name: "scrape duration", unit: "ms", digits: 0, target: UNDER_ONE_SECOND },
    name,
    median(times),
  );
  const target = below(10, "under 10 ms");
  const maxLatency = { name: "scrape: max latency of another client", unit: "ms", target };
  results.record(maxLatency, name, median(waits));
}

/** Navigates to a view and waits for its first rows. */
async function open(page: Page, { url }: HttpNode, view: string): Promise<void> {
  await page.goto(`${url}/#/${view === "overview" ? "" : view}`, { waitUntil: "commit" });
  await page.waitForFunction((source) => {
    const { document } = globalThis as unknown as { document: { body?: { innerText: string } } };
    return new RegExp(source, "m").test(document.body?.innerText ?? "");
  }, VIEWS[view].source);
}

async function recordViews(results: Results, node: HttpNode, name: string, browser: Browser) {
  for (const view of Object.keys(VIEWS)) {
    await using page = await browser.newPage();
    const figure = {
      name: `time to first rows: ${view}`,
      unit: "ms",
      digits: 0,
      target: UNDER_ONE_SECOND,
    };
    results.record(figure, name, await elapsedMs(() => open(page, node, view)));
  }
}

/** Returns the node's CPU usage over `ms`, in percent of one core. */
async function cpuPercent({ broker: { pid } }: HttpNode, ms: number): Promise<number> {
  const before = cpuSeconds(pid);
  await sleep(ms);
  return (cpuSeconds(pid) - before) / (ms / 1000) * 100;
}

export const consolePart: Part = async (context) => {
  const [topics, groups, openMs] = [TOPICS, GROUPS, OPEN_MS].map((n) => scaled(context, n));
  const results = new Results(
    "Metrics and console",
    `One node with ${topics} topics of ${PARTITIONS} partitions and ${groups} consumer ` +
      "groups with lag (one round). Each view is opened in a new Chromium window on the same " +
      "machine. The first view is also the first use of the console after startup. The open " +
      `page's cost is measured for ${openMs / 1000} s, after its first seconds.`,
  );
  const path = findBrowser();
  if (path === null) {
    throw new UnsupportedError("Chromium not found; set CHROMIUM to its executable");
  }
  await withHttpNodes({ ...context, rounds: 1 }, async (node, name) => {
    await populate(node, topics, groups);
    await node.restart();
    await using browser = await openBrowser(path);
    await sleep(scaled(context, LOAD_MS));
    await recordScrapes(results, node, name);
    const idlePercent = await cpuPercent(node, scaled(context, IDLE_MS));
    await recordViews(results, node, name, browser);
    await using page = await browser.newPage();
    await open(page, node, "overview");
    const first = { name: "CPU in the overview's first 10 s, share of one core", unit: "%" };
    results.record(
      first,
      name,
      await cpuPercent(node, scaled(context, FIRST_VIEW_MS)) - idlePercent,
    );
    const target = below(2, "under 2 %");
    const cost = { name: "CPU with the overview page open, share of one core", unit: "%", target };
    results.record(cost, name, await cpuPercent(node, openMs) - idlePercent);
  });
  return results;
};
