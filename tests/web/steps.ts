/**
 * User actions and API calls for the browser tests. Elements are located by role and visible text.
 */
import { Producer } from "../../client/producer/producer.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { accessibilityProblems, type Locator, type Page } from "./browser.ts";
import type { ConsoleFixture, PageFixture } from "./console_fixture.ts";
import { cutCells } from "./cut_cells.ts";

/** Tests by name. */
export type Scenarios<F = ConsoleFixture> = Readonly<Record<string, (fixture: F) => Promise<void>>>;

export function button(scope: Page | Locator, name: string | RegExp): Locator {
  return scope.getByRole("button", { name, exact: typeof name === "string" });
}

/** Waits until the text is visible. It also checks the layout, so that every page and dialog is covered. */
export async function expectText(scope: Page | Locator, text: string | RegExp): Promise<void> {
  const found = scope.getByText(text).first();
  await found.waitFor();
  assertEquals(await cutCells(found.page()), [], `cells are cut off on ${found.page().url()}`);
}

/** Waits until the text is no longer visible. */
export async function expectNoText(scope: Page | Locator, text: string | RegExp): Promise<void> {
  await scope.getByText(text).first().waitFor({ state: "hidden" });
}

/** Selects an option in a dropdown. */
export async function choose(page: Page, label: string, choice: string): Promise<void> {
  await page.getByRole("combobox", { name: label }).click();
  await page.getByRole("option", { name: choice, exact: true }).click();
}

/** Runs steps in the open dialog, then waits for it to close. */
export async function inDialog(page: Page, run: (dialog: Locator) => Promise<void>): Promise<void> {
  const dialog = page.getByRole("dialog");
  await run(dialog);
  await dialog.waitFor({ state: "hidden" });
}

export function row(page: Page, text: string | RegExp): Locator {
  return page.getByRole("row").filter({ hasText: text }).first();
}

/** Calls the API directly: a GET, or a POST if there is a body. */
export async function api<T>(
  fixture: PageFixture,
  path: string,
  body?: unknown,
  headers: Readonly<Record<string, string>> = {},
): Promise<{ readonly status: number; readonly result: T }> {
  const response = await fetch(`${fixture.url}/api/v1/${path}`, {
    method: body === undefined ? "GET" : "POST",
    headers: { "content-type": "application/json", ...headers },
    body: body === undefined ? undefined : JSON.stringify(body),
  });
  return { status: response.status, result: await response.json() };
}

export async function createTopic(
  fixture: PageFixture,
  name: string,
  partitions = 1,
): Promise<void> {
  const { status, result } = await api(fixture, "topics", { name, partitions });
  assertEquals(status < 300, true, JSON.stringify(result));
}

/** Produces small, numbered records over the Kafka protocol. */
export async function produceNumbered(
  fixture: PageFixture,
  topic: string,
  count: number,
): Promise<void> {
  await fixture.node.withClient(async (client) => {
    const producer = new Producer(client, { topic });
    await producer.start();
    for (let i = 0; i < count; i++) {
      // Keep batches about as large as those of other clients.
      if (i % 500 === 0) await producer.flush();
      const value = new TextEncoder().encode(`number ${i}`);
      await producer.send({ timestamp: Date.now(), value }, 0);
    }
    await producer.flush();
  });
}

/** Produces records through the API, and fails if it rejects them. */
export async function produce(
  fixture: PageFixture,
  topic: string,
  records: readonly object[],
): Promise<void> {
  const { status, result } = await api(fixture, `topics/${topic}/records`, { records });
  assertEquals(status < 300, true, JSON.stringify(result));
}

export async function expectAccessible(page: Page): Promise<void> {
  assertEquals(await accessibilityProblems(page), [], page.url());
}
