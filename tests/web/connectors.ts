/** The scenarios build on each other: the source `lines` feeds the sink `copy`. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { ConnectApi } from "../support/connect/connect_api.ts";
import { appendLines, fileSink, waitForLines } from "../support/connect/connect_node.ts";
import { runProgram } from "../support/processes/takhin.ts";
import type { Page } from "./browser.ts";
import type { ConsoleFixture } from "./console_fixture.ts";
import {
  api,
  button,
  choose,
  expectAccessible,
  expectText,
  inDialog,
  row,
  type Scenarios,
} from "./steps.ts";

const PHONE = { width: 390, height: 844 };

const connectApi = (fixture: ConsoleFixture) => new ConnectApi(`${fixture.url}/connect`);
const link = (page: Page, name: string) => page.getByRole("link", { name, exact: true }).first();
const field = (page: Page, key: string) => page.getByLabel(key, { exact: true });
const expectState = (page: Page, state: string) => expectText(page.locator(".page-summary"), state);

async function pasteJson(page: Page, value: unknown): Promise<void> {
  await page.evaluate(`navigator.clipboard.writeText(${JSON.stringify(JSON.stringify(value))})`);
  await field(page, "Connector JSON").press("ControlOrMeta+v");
}

export const CONNECTORS: Scenarios = {
  "connectors: the overview loads nothing for them, and the empty list offers to create one":
    async (fixture) => {
      const page = await fixture.page();
      await expectText(page, "Cluster is healthy");
      const loaded = await page.evaluate<string[]>("performance.getEntries().map((e) => e.name)");
      assertEquals(loaded.filter((url) => url.includes("connector")), []);
      await link(page, "Connectors").click();
      await expectText(page, "No connectors yet");
      await link(page, "Paste a connector's JSON").waitFor();
      await expectAccessible(page);
    },

  "connectors: the form shows errors next to their keys, and creates a source": async (fixture) => {
    await appendLines(fixture.files.join("in"), "one", "two", "three");
    const page = await fixture.page("connectors");
    await link(page, "Create connector").click();
    await page.getByRole("link", { name: /FileStreamSourceConnector/ }).click();
    await field(page, "name").fill("lines");
    await field(page, "file").fill(fixture.files.join("in"));
    assertEquals(await field(page, "value.converter").isVisible(), false);
    await page.getByText(/^Other keys/).click();
    await choose(page, "value.converter", "org.apache.kafka.connect.storage.StringConverter");
    await button(page, "Create").click();
    await expectText(page.locator('[data-key="topic"]'), "Missing required configuration");
    await field(page, "value.converter.converter.encoding").waitFor();
    await expectAccessible(page);
    await field(page, "topic").fill("lines");
    await button(page, "Create").click();
    await expectState(page, "Running");
    await link(page, "lines").click();
    await expectText(page.getByRole("grid"), "three");
  },

  "connectors: pasted JSON hides its password, and the overview links to its failure": async (
    fixture,
  ) => {
    const config = {
      ...fileSink(fixture.files.join("out"), "lines"),
      "value.converter": "JsonConverter",
      "api.token": "s3cret",
    };
    const page = await fixture.page("connectors?create=json");
    await field(page, "Connector JSON").fill("{");
    await expectText(page, "This is not valid JSON");
    await pasteJson(page, { name: "copy", config: { ...config, "tasks.max": 0 } });
    await button(page, "Validate").click();
    await expectText(page.locator('[data-key="tasks.max"]'), "Invalid value 0");
    const text = await field(page, "Connector JSON").inputValue();
    assertEquals(text.includes("s3cret"), false);
    await expectAccessible(page);
    await field(page, "Connector JSON").fill(text.replace('"0"', "1"));
    await button(page, "Create").click();
    await expectText(page, "Task 0 failed");
    await expectText(page, "The task cannot process a record.");
    const stored = await connectApi(fixture).call("GET", "/connectors/copy/config");
    assertEquals(stored, { ...config, "name": "copy", "tasks.max": "1" });

    await link(page, "Overview").click();
    await link(page, "View connectors").click();
    await expectText(row(page, "copy"), "DataError");
    assertEquals(await link(page, "lines").count(), 0);
  },

  "connectors: every view is accessible and fits a phone, in Chinese and the dark theme": async (
    fixture,
  ) => {
    const views = {
      "connectors": "已失败",
      "connectors?create=true": "S3 对象",
      "connectors?create=true&class=PostgresConnector": "database.hostname",
      "connectors/copy": "任务 0 已失败",
      "connectors/copy/settings": "[hidden]",
      "connectors/lines/offsets": "position",
    };
    const page = await fixture.page("", { size: PHONE, colorScheme: "dark", locale: "zh-CN" });
    for (const [view, text] of Object.entries(views)) {
      await page.goto(`${fixture.url}/#/${view}`);
      await expectText(page.getByRole("main"), text);
      await expectAccessible(page);
      const overflowing = await page.locator("main, .page-body, .table-frame, .grid").evaluateAll(
        (all) => all.filter((each) => each.scrollWidth > each.clientWidth).map((e) => e.className),
      );
      assertEquals(overflowing, [], view);
    }
  },

  "connectors: an edit repairs the sink, and keeps the password and a concurrent change": async (
    fixture,
  ) => {
    const page = await fixture.page("connectors/copy");
    await link(page, "Edit config").click();
    assertEquals(await field(page, "api.token").getAttribute("type"), "password");
    await connectApi(fixture).call("PATCH", "/connectors/copy/config", { note: "concurrent" });
    await choose(page, "value.converter", "org.apache.kafka.connect.storage.StringConverter");
    await button(page, "Save").click();
    await expectText(page, "api.token looks like a security setting");
    await button(page, "Save anyway").click();
    await expectState(page, "Running");
    await waitForLines(fixture.files.join("out"), (lines) => lines.length === 3);
    await page.getByRole("main").getByRole("link", { name: "Configuration" }).click();
    await expectText(page, "concurrent");
    assertEquals(await page.getByText("s3cret").count(), 0);
    await page.getByLabel("Show passwords").check();
    await expectText(page, "s3cret");
  },

  "connectors: while requests fail, the states are unknown instead of outdated": async (
    fixture,
  ) => {
    for (const view of ["connectors", "connectors/copy"]) {
      const page = await fixture.page(view);
      await expectText(page.getByRole("main"), "Running");
      await page.route("**/api/v1/connectors**", (route) => route.abort());
      await expectText(page.getByRole("main"), /^Unknown/);
      assertEquals(await page.getByRole("main").getByText("Running").count(), 0, view);
    }
  },

  "connectors: the view role sees the status, but no config and no commands": async (fixture) => {
    const { stdout: key } = await runProgram([
      ...["api-key", "create", "viewer", "--role", "view"],
      ...["--bootstrap-server", fixture.node.address],
    ]);
    const page = await fixture.page("connectors/copy/settings");
    await page.setExtraHTTPHeaders({ authorization: `Bearer ${key.trim()}` });
    await page.reload();
    await expectText(row(page, "Task 0"), "Running");
    const main = page.getByRole("main");
    assertEquals(await main.getByRole("button").count(), 0);
    assertEquals(await main.getByRole("link", { name: "Configuration" }).count(), 0);
  },

  "connectors: offsets can be edited and reset only after a stop": async (fixture) => {
    const page = await fixture.page("connectors/copy/offsets");
    await button(page, "Pause").click();
    await expectState(page, "Paused");
    assertEquals(await button(page, "Reset offsets…").isDisabled(), true);
    await button(page, "Stop").click();
    await expectState(page, "Stopped");
    // The transaction's commit marker follows the three records.
    await row(page, "lines-0").getByText("4", { exact: true }).waitFor();
    await button(page, "Edit the offset of lines-0").click();
    await inDialog(page, async (dialog) => {
      await dialog.getByLabel("Offset", { exact: true }).fill("1");
      await expectText(dialog, "writes up to 3 records to the target again");
      await button(dialog, "Save offset").click();
    });
    await button(page, "Resume").click();
    const lines = await waitForLines(fixture.files.join("out"), (lines) => lines.length >= 5);
    assertEquals(lines, ["one", "two", "three", "two", "three"]);

    await page.goto(`${fixture.url}/#/connectors/lines/offsets`);
    await expectText(page, "position");
    await button(page, "Stop").click();
    await button(page, "Reset offsets…").click();
    await inDialog(page, async (dialog) => {
      await expectText(dialog, "reads its source again");
      await button(dialog, "Reset offsets").click();
    });
    await expectText(page, "The connector has no committed offsets.");
  },

  "connectors: a restart resets the counters, and a deletion says that offsets remain": async (
    fixture,
  ) => {
    const page = await fixture.page("connectors/copy");
    const written = page.locator('td[data-label="Written"]');
    await written.getByText("2", { exact: true }).waitFor();
    await button(page, "Restart task 0").click();
    await written.getByText("0", { exact: true }).waitFor();
    await button(page, "Delete").click();
    await inDialog(page, async (dialog) => {
      await expectText(dialog, "The offsets remain in consumer group connect-copy");
      await button(dialog, "Delete").click();
    });
    await expectText(page, "1 connector");
    assertEquals(await connectApi(fixture).call("GET", "/connectors"), ["lines"]);
  },

  "connectors: a config of a later release shows the reason, and can only be deleted": async (
    fixture,
  ) => {
    const error = "The config has format version 2.";
    const { result: details } = await api<object>(fixture, "connectors/lines");
    const unknown = {
      type: "unknown",
      class: "",
      targetState: "UNKNOWN",
      tasks: [],
      taskStates: [],
    };
    const json = { ...details, ...unknown, problem: { task: 0, code: "failed", error } };
    const page = await fixture.page("connectors");
    await page.route(
      (url) => url.pathname.endsWith("/connectors/lines"),
      (route) => route.fulfill({ json }),
    );
    await link(page, "lines").click();
    await expectText(page.getByRole("alert"), error);
    await expectState(page, "Unknown");
    await button(page, "Delete").waitFor();
    assertEquals(await button(page, "Resume").count(), 0);
    await expectAccessible(page);
  },
};
