/** Metrics and the console of a node with thousands of topics and groups, in a real browser. */
import { commitOffsets } from "../../client/admin/group_offsets.ts";
import { AnswerProbe } from "../../tests/support/load/latency_probe.ts";
import { type Browser, findBrowser, openBrowser, type Page } from "../../tests/web/browser.ts";
import { cpuSeconds } from "../brokers/process_use.ts";
import { fillTopic } from "../loads/fill_topic.ts";
import { GIB, type Part, pause, scaled } from "../parts/part.ts";
import { ProgramError } from "../programs.ts";
import { below, median, Results } from "../results.ts";
import { BESIDE_NOTE, type HttpNode, msOf, withHttpNodes } from "./http_node.ts";

const TOPICS = 5_000;
const TOPICS_AT_ONCE = 1_000;
const PARTITIONS = 2;
const GROUPS = 15_000;
const SEARCHED = "searched";

/** Their records bear an old time. */
const KEPT = { "retention.ms": "-1" };

const SCRAPES = 7;
/** For how long it counts what an open page costs: longer than the console keeps anything. In milliseconds. */
const OPEN_MS = 120_000;
const LOOK_MS = 100;

const SECOND = below(1000, "under 1 s");

/** Views, and something of their first rows. */
const VIEWS: Readonly<Record<string, RegExp>> = {
  "topics": /^topic-\d+$/,
  "groups": /^group-\d+$/,
  "topics/topic-0": /^\d{4}-\d\d-\d\d /,
  "groups/group-0": /^topic-0$/,
  "overview": /^topic-\d+$/,
};

/** Each group reads one topic, and is behind. */
async function populate({ broker }: HttpNode, topics: number, groups: number): Promise<void> {
  const names = Array.from({ length: topics }, (_, i) => `topic-${i}`);
  for (let i = 0; i < topics; i += TOPICS_AT_ONCE) {
    await broker.createTopics(names.slice(i, i + TOPICS_AT_ONCE), PARTITIONS, KEPT);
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
  await using probe = await AnswerProbe.start(node.broker.address);
  const times: number[] = [];
  const waits: number[] = [];
  for (let i = 0; i < SCRAPES; i++) {
    await probe.answers();
    times.push(await msOf(async () => (await node.fetch("/metrics")).bytes()));
    waits.push((await probe.answers()).longestMs);
    await pause(1_000); // Else it is given what was just made.
  }
  results.record({ name: "a scrape", unit: "ms", digits: 0, target: SECOND }, name, median(times));
  const target = below(10, "under 10 ms");
  const waited = { name: "a scrape: the longest wait of another client", unit: "ms", target };
  results.record(waited, name, median(waits));
}

/** Opens a view as somebody would who has never been here, and waits for its first rows. */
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
    const figure = { name: `first rows of ${view}`, unit: "ms", digits: 0, target: SECOND };
    results.record(figure, name, await msOf(() => open(page, node, view)));
  }
}

/** The share of a core that the node takes, in percent. */
async function busyness({ broker: { pid } }: HttpNode, ms: number): Promise<number> {
  const before = cpuSeconds(pid);
  await pause(ms);
  return (cpuSeconds(pid) - before) / (ms / 1000) * 100;
}

/** Looks through the whole topic for what is not there. */
async function search(node: HttpNode): Promise<void> {
  const begun = await node.fetch(`/api/v1/topics/${SEARCHED}/searches`, { text: "not there" });
  let { id, state } = await begun.json();
  while (state === "running" || state === "waiting") {
    await pause(LOOK_MS);
    ({ state } = await (await node.fetch(`/api/v1/searches/${id}`)).json());
  }
  if (state === "failed") throw new Error("the search has failed");
}

export const consolePart: Part = async (context) => {
  const [topics, groups, openMs] = [TOPICS, GROUPS, OPEN_MS].map((n) => scaled(context, n));
  const results = new Results(
    "Metrics and console",
    `A node with ${topics} topics of ${PARTITIONS} partitions, and ${groups} groups that are behind. Each view is ` +
      "opened in a new Chromium window on the same two cores, the first of them on a console that nobody has used. " +
      `The search goes through 1 GiB, again and again. ${BESIDE_NOTE}`,
  );
  const path = findBrowser();
  if (path === null) throw new ProgramError("there is no Chromium; CHROMIUM may name one");
  await withHttpNodes(context, async (node, name) => {
    await node.broker.createTopic(SEARCHED, 1, KEPT);
    await fillTopic(node.broker, SEARCHED, 1, scaled(context, GIB));
    await populate(node, topics, groups);
    await node.restart();
    await recordScrapes(results, node, name);
    const alone = await node.recordAlone(results);
    results.record(
      { name: "a search", unit: "ms", digits: 0 },
      name,
      await msOf(() => search(node)),
    );
    await node.recordBeside(results, "a search", alone, () => search(node));
    await node.restart();
    await using browser = await openBrowser(path);
    await pause(openMs / 5); // Until groups are loaded.
    const atRest = await busyness(node, openMs / 2);
    await recordViews(results, node, name, browser);
    await using page = await browser.newPage();
    for (const view of ["topics", "groups", "overview"]) {
      await open(page, node, view);
      const target = below(2, "under 2 %");
      const cost = { name: `${view} open, share of one core`, unit: "%", target };
      results.record(cost, name, await busyness(node, openMs) - atRest);
    }
    await node.recordBeside(results, "an open overview and a search", alone, () => search(node));
  });
  return results;
};
