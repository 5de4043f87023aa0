/** A running node, and browser pages of its console. */
import { NodeProcess } from "../support/processes/node_process.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";
import type { Browser, Page } from "./browser.ts";
import { cutCells } from "./cut_cells.ts";

/** The timeout for any page action, generous enough for a busy machine. */
const PAGE_TIMEOUT_MS = 20_000;

/** The first page also waits for the console's process, which starts on demand at low priority. */
const NAVIGATION_TIMEOUT_MS = 120_000;

const SIZE = { width: 1280, height: 800 };

export interface PageOptions {
  readonly colorScheme?: "light" | "dark";
  readonly locale?: string;
  /** Overrides the console's URL, for example with a proxy's. */
  readonly url?: string;
  readonly size?: typeof SIZE;
  /** The device pixel ratio. */
  readonly scale?: number;
  readonly zone?: string;
}

/** Returns the URL of a node's console, without a trailing slash. */
export function consoleUrl(node: NodeProcess): string {
  return node.log.find(({ message }) => message === "takhin is ready")!.http as string;
}

/** Opens a blank page in a fresh browser context. */
export async function newPage(browser: Browser, options: PageOptions): Promise<Page> {
  const { colorScheme = "light", locale = "en-US" } = options;
  const { size = SIZE, scale = 1, zone = "Asia/Shanghai" } = options;
  const context = await browser.newContext({
    viewport: size,
    deviceScaleFactor: scale,
    colorScheme,
    locale,
    timezoneId: zone,
    permissions: ["clipboard-read", "clipboard-write"],
  });
  context.setDefaultTimeout(PAGE_TIMEOUT_MS);
  context.setDefaultNavigationTimeout(NAVIGATION_TIMEOUT_MS);
  return await context.newPage();
}

/** The browser pages of one console. */
export abstract class PageFixture implements AsyncDisposable {
  /** Uncaught errors and CSP violations from all pages. Any entry fails the scenario. */
  readonly pageErrors: string[] = [];
  private readonly pages: Page[] = [];

  constructor(private readonly browser: Browser) {}

  /** The node that serves the console. */
  abstract get node(): NodeProcess;
  abstract get url(): string;
  abstract [Symbol.asyncDispose](): Promise<void>;

  /** Opens a view, such as `topics/orders`, in a fresh browser context. */
  async page(view = "", options: PageOptions = {}): Promise<Page> {
    const page = await newPage(this.browser, options);
    page.on("pageerror", (error) => this.pageErrors.push(error.stack ?? error.message));
    page.on("console", (message) => {
      const text = message.text();
      // Content Security Policy violations appear only in the browser's console.
      if (text.includes("Content Security Policy")) this.pageErrors.push(text);
    });
    this.pages.push(page);
    await page.goto(`${options.url ?? this.url}/#/${view}`);
    return page;
  }

  /** Returns the cells that are needlessly cut off on the open pages. */
  async cutCells(): Promise<string[]> {
    return (await Promise.all(this.pages.filter((page) => !page.isClosed()).map(cutCells))).flat();
  }

  async closePages(): Promise<void> {
    for (const page of this.pages.splice(0)) await page.context().close();
  }
}

export class ConsoleFixture extends PageFixture {
  private constructor(
    browser: Browser,
    private readonly directory: TemporaryDirectory,
    /** A directory outside the data directory. */
    readonly files: TemporaryDirectory,
    private readonly settings: Readonly<Record<string, string>>,
    private running: NodeProcess,
  ) {
    super(browser);
  }

  static async open(
    browser: Browser,
    settings: Readonly<Record<string, string>> = {},
    fileDirectoryKey?: string,
  ) {
    const directory = await TemporaryDirectory.create();
    const files = await TemporaryDirectory.create();
    const all = {
      "takhin.http.address": "127.0.0.1:0",
      // Some scenarios produce records with old timestamps, which retention must not delete.
      "log.initial.task.delay.ms": "86400000",
      ...fileDirectoryKey && { [fileDirectoryKey]: files.path },
      ...settings,
    };
    const node = await NodeProcess.start({ dataDirectory: directory.path, settings: all });
    return new ConsoleFixture(browser, directory, files, all, node);
  }

  get node(): NodeProcess {
    return this.running;
  }

  get url(): string {
    return consoleUrl(this.running);
  }

  /** Restarts the node on the same address. `whileDown` runs while it is stopped. */
  async restart(whileDown: () => Promise<void>): Promise<void> {
    const address = new URL(this.url).host;
    await this.running.stop();
    await whileDown();
    const settings = { ...this.settings, "takhin.http.address": address };
    this.running = await NodeProcess.start({ dataDirectory: this.directory.path, settings });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.closePages();
    await this.running.kill();
    await this.directory[Symbol.asyncDispose]();
    await this.files[Symbol.asyncDispose]();
  }
}
