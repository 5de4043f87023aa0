import { assertEquals } from "../../lib/testing/assert.ts";
import { accessibilityProblems, type Page } from "./browser.ts";
import { createTopic, expectText, produce, type Scenarios } from "./steps.ts";

const VIEWS = {
  "": "Busiest topics",
  "brokers": "Controller quorum",
  "topics": "looks",
  "topics/looks": "hello",
  "topics/looks/partitions": "End offset",
  "topics/looks/settings": "retention.ms",
  "groups": "Consumer groups",
  "configuration": "log.dirs",
  "clients": "Clients",
  "access": "ACLs",
  "schemas": "Schemas",
  "api": "Examples",
} as const;

function backgroundOf(page: Page): Promise<string> {
  return page.evaluate(() => {
    const { documentElement } = (globalThis as unknown as { document: { documentElement: object } })
      .document;
    const style = (globalThis as unknown as {
      getComputedStyle(element: object): { backgroundColor: string };
    }).getComputedStyle(documentElement);
    return style.backgroundColor;
  });
}

/** The sum of red, green and blue, from 0 to 765. */
function brightness(color: string): number {
  return color.match(/\d+/g)!.slice(0, 3).reduce((sum, part) => sum + Number(part), 0);
}

export const APPEARANCE: Scenarios = {
  "appearance: pages follow the system theme and have no axe-core violations": async (
    fixture,
  ) => {
    await createTopic(fixture, "looks");
    await produce(fixture, "looks", [{ value: { data: "hello" } }]);
    for (const colorScheme of ["dark", "light"] as const) {
      const page = await fixture.page("", { colorScheme });
      // Only colors differ in dark mode, and the topic pages use all of them.
      const views = Object.entries(VIEWS).filter(([view]) =>
        colorScheme === "light" || /^topics/.test(view)
      );
      for (const [view, text] of views) {
        await page.goto(`${fixture.url}/#/${view}`);
        await expectText(page.getByRole("main"), text);
        assertEquals(await accessibilityProblems(page), [], `#/${view}, ${colorScheme}`);
      }
      assertEquals(brightness(await backgroundOf(page)) > 380, colorScheme === "light");
    }
  },

  "appearance: the language defaults to the browser's, and a change survives a reload": async (
    fixture,
  ) => {
    const page = await fixture.page("topics", { locale: "zh-CN" });
    await page.getByRole("heading", { name: "主题", exact: true }).waitFor();
    await page.getByRole("button", { name: "中文", exact: true }).click();
    await page.getByRole("menuitem", { name: "English", exact: true }).click();
    await page.getByRole("heading", { name: "Topics", exact: true }).waitFor();
    await page.reload();
    await page.getByRole("heading", { name: "Topics", exact: true }).waitFor();
  },

  "appearance: the time zone is shown and can be changed": async (fixture) => {
    const page = await fixture.page();
    await page.getByRole("button", { name: "Time zone: Asia/Shanghai, UTC+08:00", exact: true })
      .click();
    await page.getByRole("searchbox").fill("UTC");
    await page.getByRole("dialog").getByRole("button", { name: "UTC", exact: true }).click();
    await page.getByRole("button", { name: "Time zone: UTC", exact: true }).waitFor();
  },
};
