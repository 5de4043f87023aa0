/**
 * `deno task web:pictures`: makes the pictures of `docs/console.md`, from a node with invented data. Its charts
 * have an hour behind them, which no node of a minute's age has: the page is given that hour.
 */
import type { Cluster, History } from "../../services/console/api/cluster.ts";
import type { GroupHistory } from "../../services/console/api/groups.ts";
import { commitOffsets } from "../../client/admin/group_offsets.ts";
import { Producer } from "../../client/producer/producer.ts";
import { pause, systemClock } from "../../lib/async/clock.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { kafkaJs } from "../support/kafkajs.ts";
import { findBrowser, openBrowser, type Page } from "./browser.ts";
import { ConsoleFixture } from "./console_fixture.ts";
import { api, expectText } from "./steps.ts";

const FOLDER = new URL("../../docs/images/", import.meta.url);

/** Of the page; pictures have more points than that, for sharp screens. */
const SIZE = { width: 1200, height: 720 };
const SCALE = 1.5;
const QUALITY = 72;

const HOUR_MS = 60 * 60 * 1000;

const random = new SeededRandom(7);
const between = (from: number, to: number) => from + Math.floor(random.fraction() * (to - from));

interface Made {
  readonly name: string;
  readonly partitions: number;
  readonly records: number;
  readonly value: (id: number) => object;
}

const STATES = ["open", "paid", "packed", "sent"];

const TOPICS: readonly Made[] = [
  {
    name: "orders",
    partitions: 6,
    records: 24_000,
    value: (id) => ({
      id: String(9_007_199_254_740_993n + BigInt(id)),
      state: STATES[id % 4],
      total: between(500, 90_000) / 100,
      customer: { id: between(1, 900), country: ["DE", "FR", "CN", "BR"][id % 4] },
    }),
  },
  { name: "orders.dead", partitions: 1, records: 12, value: (id) => ({ id, error: "no stock" }) },
  { name: "payments", partitions: 3, records: 9_000, value: (id) => ({ id, method: "card" }) },
  { name: "page-views", partitions: 12, records: 60_000, value: (id) => ({ path: `/p/${id}` }) },
  { name: "shipments", partitions: 3, records: 4_200, value: (id) => ({ id, parcels: 1 }) },
  { name: "customers", partitions: 3, records: 900, value: (id) => ({ id, name: "…" }) },
  { name: "stock.changes", partitions: 3, records: 7_700, value: (id) => ({ id, by: -1 }) },
  { name: "mail.outgoing", partitions: 1, records: 310, value: (id) => ({ id, to: "…" }) },
];

const encoder = new TextEncoder();

/** As a producer writes it: its long numbers are numbers, too. */
function recordOf({ value }: Made, id: number, timestamp: number) {
  const text = JSON.stringify(value(id)).replace(/"id":"(\d+)"/, '"id":$1');
  return { timestamp, key: encoder.encode(`c-${id % 900}`), value: encoder.encode(text) };
}

async function fill(fixture: ConsoleFixture): Promise<void> {
  for (const topic of TOPICS) {
    const { name, partitions, records } = topic;
    await api(fixture, "topics", { name, partitions });
    await fixture.node.withClient(async (client) => {
      const producer = new Producer(client, { topic: name });
      await producer.start();
      for (let i = 0; i < records; i++) {
        const timestamp = Date.now() - Math.round((records - i) / records * HOUR_MS);
        await producer.send(recordOf(topic, i, timestamp));
      }
      await producer.flush();
    });
  }
  await fixture.node.withClient(async (client) => {
    const at = (topic: string, offsets: readonly number[]) =>
      offsets.map((offset, partition) => ({ topic, partition, offset }));
    await commitOffsets(client, "search-index", at("page-views", new Array(12).fill(4_600)));
    await commitOffsets(client, "warehouse", at("shipments", [1_400, 1_300, 1_390]));
    await commitOffsets(client, "reports", at("payments", [3_000, 2_900, 2_950]));
  });
}

/** A group that reads, and does not keep up. */
async function consume(fixture: ConsoleFixture): Promise<() => Promise<void>> {
  await fixture.node.withClient((client) =>
    commitOffsets(
      client,
      "billing",
      [3_410, 4_310, 3_420, 4_190, 3_790, 4_090].map((offset, partition) => ({
        ...{ topic: "orders", partition, offset },
      })),
    )
  );
  const consumer = kafkaJs(fixture.node.address, 10).consumer({ groupId: "billing" });
  await consumer.connect();
  await consumer.subscribe({ topics: ["orders"] });
  const joined = new Promise<void>((resolve) => {
    consumer.on(consumer.events.GROUP_JOIN, () => resolve());
  });
  let hasLeft = false;
  await consumer.run({
    autoCommit: false,
    async eachBatch({ heartbeat }) {
      while (!hasLeft) {
        await pause(systemClock, 500);
        await heartbeat();
      }
    },
  });
  await joined;
  return () => {
    hasLeft = true;
    return consumer.disconnect();
  };
}

/** Goes on writing, so that there are rates. Returns what ends it. */
function goOnWriting(fixture: ConsoleFixture): () => Promise<void> {
  let isOver = false;
  const writing = fixture.node.withClient(async (client) => {
    const producers = await Promise.all(
      TOPICS.filter(({ records }) => records > 4_000).map(async (topic) => {
        const producer = new Producer(client, { topic: topic.name });
        await producer.start();
        return { producer, topic, each: Math.round(topic.records / 1_000) };
      }),
    );
    for (let id = 1_000_000; !isOver;) {
      for (const { producer, topic, each } of producers) {
        for (let i = 0; i < each; i++) await producer.send(recordOf(topic, id++, Date.now()));
        await producer.flush();
      }
      await pause(systemClock, 100);
    }
  });
  return () => {
    isOver = true;
    return writing;
  };
}

/** A number that wanders, and has its hills. */
function wander(i: number, count: number, base: number): number {
  const hill = Math.exp(-(((i / count - 0.62) / 0.09) ** 2));
  return base * (1 + 0.16 * Math.sin(i / 9) + 0.9 * hill + (random.fraction() - 0.5) * 0.14);
}

async function giveAnHour(page: Page): Promise<void> {
  const now = Date.now();
  const count = 360;
  const samples: History["samples"] = Array.from({ length: count }, (_, i) => ({
    timestamp: now - Math.round((count - i) / count * HOUR_MS),
    bytesIn: wander(i, count, 2_100_000),
    bytesOut: wander(i, count, 5_300_000),
    recordsIn: wander(i, count, 8_400),
    requests: wander(i, count, 640),
    errors: i % 97 === 0 ? 2 : 0,
  }));
  await page.route(
    "**/api/v1/history",
    (route) =>
      route.fulfill({ json: { intervalMs: 10_000, samples, missingNodes: [] } satisfies History }),
  );
  // The machine that makes pictures may have much else to do.
  await page.route("**/api/v1/cluster", async (route) => {
    const cluster: Cluster = await (await route.fetch()).json();
    const problems = cluster.problems.filter(({ code }) => code !== "overloaded");
    await route.fulfill({ json: { ...cluster, problems } });
  });
  await page.route("**/groups/*/history", async (route) => {
    const known: GroupHistory = await (await route.fetch()).json();
    const { lag } = known.samples.at(-1)!;
    const course = Array.from({ length: 60 }, (_, i) => wander(i, 60, lag));
    const samples = course.map((value, i) => ({
      timestamp: now - Math.round((60 - i) / 60 * HOUR_MS),
      // It ends where the group is.
      lag: Math.round(value * lag / course.at(-1)!),
    }));
    await route.fulfill({ json: { samples, unavailablePartitions: [] } satisfies GroupHistory });
  });
}

interface Picture {
  readonly view: string;
  readonly colorScheme: "light" | "dark";
  readonly shows: string | RegExp;
  readonly act?: (page: Page) => Promise<void>;
}

const PICTURES: Readonly<Record<string, Picture>> = {
  overview: { view: "", colorScheme: "light", shows: "Nodes and disks" },
  topics: { view: "topics", colorScheme: "dark", shows: "page-views" },
  messages: {
    view: "topics/orders/messages",
    colorScheme: "light",
    shows: /90071992/,
    act: (page) => page.getByRole("row").nth(4).click(),
  },
  group: { view: "groups/billing", colorScheme: "dark", shows: "Records behind" },
};

/** Until charts are drawn, and numbers have come twice so that there are rates, in milliseconds. */
const SETTLE_MS = 13_000;

async function take(fixture: ConsoleFixture, name: string, picture: Picture): Promise<number> {
  const { view, colorScheme, shows, act } = picture;
  const page = await fixture.page("", { colorScheme, size: SIZE, scale: SCALE, zone: "UTC" });
  await giveAnHour(page);
  await page.goto(`${fixture.url}/#/${view}`);
  await page.reload();
  await expectText(page.getByRole("main"), shows);
  await act?.(page);
  await page.mouse.move(0, 0);
  await new Promise((resolve) => setTimeout(resolve, SETTLE_MS));
  const browser = await page.context().newCDPSession(page);
  const { data } = await browser.send("Page.captureScreenshot", {
    format: "webp",
    quality: QUALITY,
    clip: { x: 0, y: 0, ...SIZE, scale: SCALE },
  });
  const bytes = Uint8Array.fromBase64(data);
  await Deno.writeFile(new URL(`${name}.webp`, FOLDER), bytes);
  return bytes.length;
}

const path = findBrowser();
if (path === null) throw new Error("there is no Chromium here; CHROMIUM may name one");
const browser = await openBrowser(path);
try {
  await using fixture = await ConsoleFixture.open(browser);
  await Deno.mkdir(FOLDER, { recursive: true });
  await fill(fixture);
  const leave = await consume(fixture);
  const stopWriting = goOnWriting(fixture);
  for (const [name, picture] of Object.entries(PICTURES)) {
    console.log(`${name}.webp: ${Math.round(await take(fixture, name, picture) / 1000)} KB`);
  }
  await fixture.closePages();
  await stopWriting();
  await leave();
} finally {
  await browser.close();
}
