/** Reads the JUnit reports of `deno test`. */

export interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

export interface TestCase {
  readonly name: string;
  readonly seconds: number;
  readonly outcome: keyof Counts;
}

const ENTITIES: Readonly<Record<string, string>> = {
  amp: "&",
  apos: "'",
  gt: ">",
  lt: "<",
  quot: '"',
};

function attribute(element: string, name: string): string {
  const value = new RegExp(`\\b${name}="([^"]*)"`).exec(element)?.[1] ?? "";
  return value.replace(/&(\w+);/g, (entity, key) => ENTITIES[key] ?? entity);
}

function outcomeOf(element: string): TestCase["outcome"] {
  if (/<(failure|error)\b/.test(element)) return "failed";
  return /<skipped\b/.test(element) ? "skipped" : "passed";
}

export function parseJunit(xml: string): TestCase[] {
  return Array.from(xml.matchAll(/<testcase\b(?:[^>]*\/>|[\s\S]*?<\/testcase>)/g), ([element]) => ({
    name: attribute(element, "name"),
    seconds: Number(attribute(element, "time")),
    outcome: outcomeOf(element),
  }));
}

const namesOf = (xml: string, outcome: TestCase["outcome"]) =>
  parseJunit(xml).filter((each) => each.outcome === outcome).map(({ name }) => name);

export const junitFailures = (xml: string): string[] => namesOf(xml, "failed");

export const junitSkips = (xml: string): string[] => namesOf(xml, "skipped");

export function junitCounts(xml: string): Counts {
  const count = (outcome: TestCase["outcome"]) => namesOf(xml, outcome).length;
  return { passed: count("passed"), failed: count("failed"), skipped: count("skipped") };
}
