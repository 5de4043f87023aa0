/** A node with its console, and pages of it in a browser. */
import { NodeProcess } from "../support/node_process.ts";
import { TemporaryFolder } from "../support/temporary_directory.ts";
import type { Browser, Page } from "./browser.ts";

/** How long anything on a page may take to be there, on a machine with something else to do, in milliseconds. */
const PAGE_MS_MAX = 20_000;

const SIZE = { width: 1280, height: 800 };

export interface PageOptions {
  readonly colorScheme?: "light" | "dark";
  readonly locale?: string;
  /** Another address than the node's own. */
  readonly url?: string;
  readonly size?: typeof SIZE;
  /** Points of the screen for each of the page's. */
  readonly scale?: number;
  readonly zone?: string;
}

export class Stage implements AsyncDisposable {
  /** What pages have complained of: nothing is expected. */
  readonly complaints: string[] = [];
  private readonly pages: Page[] = [];

  private constructor(
    private readonly browser: Browser,
    private readonly folder: TemporaryFolder,
    private readonly settings: Readonly<Record<string, string>>,
    private running: NodeProcess,
  ) {}

  static async open(browser: Browser, settings: Readonly<Record<string, string>> = {}) {
    const folder = await TemporaryFolder.make();
    const all = { "takhin.http.address": "127.0.0.1:0", ...settings };
    const node = await NodeProcess.start({ dataFolder: folder.path, settings: all });
    return new Stage(browser, folder, all, node);
  }

  get node(): NodeProcess {
    return this.running;
  }

  /** The console's address, without a slash at its end. */
  get url(): string {
    return this.running.log.find(({ message }) => message === "takhin is ready")!.http as string;
  }

  /** Stops the node and starts it again at the same address. `whileDown` runs in between. */
  async restart(whileDown: () => Promise<void>): Promise<void> {
    const address = new URL(this.url).host;
    await this.running.stop();
    await whileDown();
    const settings = { ...this.settings, "takhin.http.address": address };
    this.running = await NodeProcess.start({ dataFolder: this.folder.path, settings });
  }

  /** Opens a view, such as `topics/orders`, as somebody would who has never been here. */
  async page(view = "", options: PageOptions = {}): Promise<Page> {
    const { colorScheme = "light", locale = "en-US", url = this.url } = options;
    const { size = SIZE, scale = 1, zone = "Asia/Shanghai" } = options;
    const context = await this.browser.newContext({
      viewport: size,
      deviceScaleFactor: scale,
      colorScheme,
      locale,
      timezoneId: zone,
      permissions: ["clipboard-read", "clipboard-write"],
    });
    context.setDefaultTimeout(PAGE_MS_MAX);
    const page = await context.newPage();
    page.on("pageerror", (error) => this.complaints.push(error.stack ?? error.message));
    page.on("console", (message) => {
      const text = message.text();
      // What its security policy forbids is an error of the page.
      if (text.includes("Content Security Policy")) this.complaints.push(text);
    });
    this.pages.push(page);
    await page.goto(`${url}/#/${view}`);
    return page;
  }

  async closePages(): Promise<void> {
    for (const page of this.pages.splice(0)) await page.context().close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.closePages();
    await this.running.kill();
    await this.folder[Symbol.asyncDispose]();
  }
}
