/**
 * Launches the system's Chromium, because Playwright's browser builds are not available everywhere.
 */
import axe from "axe-core";
import { type Browser, chromium, type Page } from "playwright-core";

export type { Browser, Locator, Page } from "playwright-core";

/** Common install locations. `CHROMIUM` overrides them. */
const PATHS = ["/usr/bin/chromium", "/usr/bin/chromium-browser", "/usr/bin/google-chrome"];

/** Returns the browser's path, or null if none is installed. */
export function findBrowser(): string | null {
  const paths = [Deno.env.get("CHROMIUM") ?? "", ...PATHS];
  const isFile = (path: string) => {
    try {
      return Deno.statSync(path).isFile;
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return false;
      throw error;
    }
  };
  return paths.find((path) => path !== "" && isFile(path)) ?? null;
}

export async function openBrowser(path: string): Promise<Browser> {
  // The sandbox is unavailable as root and in containers. The browser loads only the test's pages.
  return await chromium.launch({ executablePath: path, args: ["--no-sandbox"] });
}

/** Returns the page's accessibility violations (WCAG 2, levels A and AA). */
export async function accessibilityProblems(page: Page): Promise<string[]> {
  await page.evaluate(axe.source);
  return await page.evaluate(async () => {
    const { axe } = globalThis as unknown as {
      axe: { run(options: object): Promise<{ violations: Violation[] }> };
    };
    interface Violation {
      readonly id: string;
      readonly help: string;
      readonly nodes: readonly { readonly html: string }[];
    }
    const { violations } = await axe.run({ runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa"] });
    return violations.map(({ id, help, nodes }) =>
      `${id}: ${help}: ${nodes.slice(0, 3).map(({ html }) => html.slice(0, 200)).join(" ")}`
    );
  });
}
