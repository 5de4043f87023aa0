/**
 * `deno task web:pictures`: takes the screenshots in `docs/images/` from a real cluster under load. It takes about
 * ten minutes, most of them spent waiting for the charts to fill.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type Browser, findBrowser, openBrowser, type Page } from "./browser.ts";
import { consoleUrl, newPage } from "./console_fixture.ts";
import { startDemoCluster } from "./demo_cluster.ts";

const DIRECTORY = new URL("../../docs/images/", import.meta.url);

/** The viewport, in CSS pixels. The images are `SCALE` times larger, for high-density screens. */
const SIZE = { width: 1200, height: 720 };
const SCALE = 1.5;
const QUALITY = 72;

/** A group's lag history has one sample per minute. */
const WARM_UP_MS = 7 * 60_000;

/** Rates and trends appear only after a page has polled twice. */
const SETTLE_MS = 13_000;

/** On a busy machine, brokers may report being overloaded for a while. */
const READY_TIMEOUT_MS = 120_000;

interface Picture {
  readonly view: string;
  readonly colorScheme: "light" | "dark";
  /** Text that must be visible when the screenshot is taken. */
  readonly expectedText: string;
  readonly prepare?: (page: Page) => Promise<void>;
}

const PICTURES: Readonly<Record<string, Picture>> = {
  overview: { view: "", colorScheme: "light", expectedText: "Cluster is healthy" },
  topics: { view: "topics", colorScheme: "dark", expectedText: "page-views" },
  messages: {
    view: "topics/orders/messages",
    colorScheme: "light",
    expectedText: "Metadata",
    prepare: (page) => page.getByRole("row").nth(4).click(),
  },
  group: { view: "groups/billing", colorScheme: "dark", expectedText: "Committed offset" },
};

/** Returns the screenshot as WebP. */
async function capture(browser: Browser, url: string, picture: Picture): Promise<Uint8Array> {
  const { view, colorScheme, expectedText, prepare } = picture;
  const page = await newPage(browser, { colorScheme, size: SIZE, scale: SCALE, zone: "UTC" });
  await page.goto(`${url}/#/${view}`);
  await prepare?.(page);
  await page.mouse.move(0, 0);
  await sleep(SETTLE_MS);
  await page.getByText(expectedText).first().waitFor({ timeout: READY_TIMEOUT_MS });
  const session = await page.context().newCDPSession(page);
  const { data } = await session.send("Page.captureScreenshot", {
    format: "webp",
    quality: QUALITY,
    clip: { x: 0, y: 0, ...SIZE, scale: SCALE },
  });
  await page.context().close();
  return Uint8Array.fromBase64(data);
}

const path = findBrowser();
if (path === null) throw new Error("Chromium not found; install it or set CHROMIUM to its path");

await using resources = new AsyncDisposableStack();
const [node] = await startDemoCluster(resources);
const url = consoleUrl(node);
console.log(`running the workload for ${WARM_UP_MS / 60_000} minutes; the console is at ${url}`);
await sleep(WARM_UP_MS);

const browser = resources.adopt(await openBrowser(path), (browser) => browser.close());
await Deno.mkdir(DIRECTORY, { recursive: true });
for (const [name, picture] of Object.entries(PICTURES)) {
  const image = await capture(browser, url, picture);
  await Deno.writeFile(new URL(`${name}.webp`, DIRECTORY), image);
  console.log(`${name}.webp: ${Math.round(image.length / 1000)} KB`);
}
