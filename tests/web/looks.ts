import { assertEquals } from "../../lib/testing/assert.ts";
import { accessibilityProblems, type Page } from "./browser.ts";
import { createTopic, type Scenarios, sees, write } from "./steps.ts";

const VIEWS = {
  "": "Nodes and disks",
  "topics": "looks",
  "topics/looks": "hello",
  "topics/looks/partitions": "Next offset",
  "topics/looks/settings": "retention.ms",
  "groups": "Groups",
  "configuration": "log.dirs",
  "clients": "Clients",
  "access": "Rights",
  "schemas": "Schemas",
  "api": "Try it",
} as const;

function groundOf(page: Page): Promise<string> {
  return page.evaluate(() => {
    const { documentElement } = (globalThis as unknown as { document: { documentElement: object } })
      .document;
    const style = (globalThis as unknown as {
      getComputedStyle(element: object): { backgroundColor: string };
    }).getComputedStyle(documentElement);
    return style.backgroundColor;
  });
}

/** Red, green and blue together, of 765. */
function brightness(colour: string): number {
  return colour.match(/\d+/g)!.slice(0, 3).reduce((sum, part) => sum + Number(part), 0);
}

export const LOOKS: Scenarios = {
  "all pages are dark or light as the system is, and nobody is kept out (axe-core)": async (
    stage,
  ) => {
    await createTopic(stage, "looks");
    await write(stage, "looks", [{ value: { data: "hello" } }]);
    for (const colorScheme of ["dark", "light"] as const) {
      const page = await stage.page("", { colorScheme });
      // Colours are what differs: a list, a record and a form have them all.
      const views = Object.entries(VIEWS).filter(([view]) =>
        colorScheme === "light" || /^topics/.test(view)
      );
      for (const [view, text] of views) {
        await page.goto(`${stage.url}/#/${view}`);
        await sees(page.getByRole("main"), text);
        assertEquals(await accessibilityProblems(page), [], `#/${view}, ${colorScheme}`);
      }
      assertEquals(brightness(await groundOf(page)) > 380, colorScheme === "light");
    }
  },

  "the page speaks Chinese where the browser does, and English when that is chosen": async (
    stage,
  ) => {
    const page = await stage.page("topics", { locale: "zh-CN" });
    await page.getByRole("heading", { name: "主题" }).waitFor();
    await page.getByRole("button", { name: "中文" }).click();
    await page.getByRole("menuitem", { name: "English" }).click();
    await page.getByRole("heading", { name: "Topics" }).waitFor();
    await page.reload();
    await page.getByRole("heading", { name: "Topics" }).waitFor();
  },

  "the zone of all times is named, and can be another one": async (stage) => {
    const page = await stage.page();
    await page.getByRole("button", { name: "Times: Asia/Shanghai, UTC+08:00" }).click();
    await page.getByRole("searchbox").fill("UTC");
    await page.getByRole("dialog").getByRole("button", { name: "UTC", exact: true }).click();
    await page.getByRole("button", { name: "Times: UTC" }).waitFor();
  },
};
