/** What people do on the console's pages, as tests do it: by what is written there. */
import { Producer } from "../../client/producer/producer.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import type { Locator, Page } from "./browser.ts";
import type { Stage } from "./stage.ts";

/** A test, by what it shows. */
export type Scenarios = Readonly<Record<string, (stage: Stage) => Promise<void>>>;

export function button(place: Page | Locator, name: string | RegExp): Locator {
  return place.getByRole("button", { name, exact: typeof name === "string" });
}

/** Waits until something is to be seen. */
export async function sees(place: Page | Locator, text: string | RegExp): Promise<void> {
  await place.getByText(text).first().waitFor();
}

/** Waits until something is not to be seen any more. */
export async function seesNoMore(place: Page | Locator, text: string | RegExp): Promise<void> {
  await place.getByText(text).first().waitFor({ state: "hidden" });
}

/** Chooses in a list that opens. */
export async function choose(page: Page, label: string, choice: string): Promise<void> {
  await page.getByRole("combobox", { name: label }).click();
  await page.getByRole("option", { name: choice, exact: true }).click();
}

/** Does something in the dialog that is open, and waits until it has closed. */
export async function inDialog(page: Page, run: (dialog: Locator) => Promise<void>): Promise<void> {
  const dialog = page.getByRole("dialog");
  await run(dialog);
  await dialog.waitFor({ state: "hidden" });
}

export function row(page: Page, text: string | RegExp): Locator {
  return page.getByRole("row").filter({ hasText: text }).first();
}

/** Asks the API as a program does. */
export async function api<T>(
  stage: Stage,
  path: string,
  body?: unknown,
  headers: Readonly<Record<string, string>> = {},
): Promise<{ readonly status: number; readonly answer: T }> {
  const response = await fetch(`${stage.url}/api/v1/${path}`, {
    method: body === undefined ? "GET" : "POST",
    headers: { "content-type": "application/json", ...headers },
    body: body === undefined ? undefined : JSON.stringify(body),
  });
  return { status: response.status, answer: await response.json() };
}

export async function createTopic(stage: Stage, name: string, partitions = 1): Promise<void> {
  const { status, answer } = await api(stage, "topics", { name, partitions });
  assertEquals(status < 300, true, JSON.stringify(answer));
}

/** Writes many small records as a producer does, each with its number as its value. */
export async function writeNumbered(stage: Stage, topic: string, count: number): Promise<void> {
  await stage.node.withClient(async (client) => {
    const producer = new Producer(client, { topic });
    await producer.start();
    for (let i = 0; i < count; i++) {
      // About as large as the batches of other clients.
      if (i % 500 === 0) await producer.flush();
      const value = new TextEncoder().encode(`number ${i}`);
      await producer.send({ timestamp: Date.now(), value }, 0);
    }
    await producer.flush();
  });
}

/** Writes records, and fails where the node does not take them. */
export async function write(
  stage: Stage,
  topic: string,
  records: readonly object[],
): Promise<void> {
  const { status, answer } = await api(stage, `topics/${topic}/records`, { records });
  assertEquals(status < 300, true, JSON.stringify(answer));
}
