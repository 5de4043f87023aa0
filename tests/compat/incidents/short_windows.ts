/** Shortens the time windows of the rules and the dashboard, and changes nothing else. */
import { parseDurationMs } from "../../../lib/text/units.ts";
import { parseYaml } from "../../../lib/text/yaml.ts";
import { requireTrue } from "../report.ts";
import type { Dashboard } from "./dashboard.ts";

interface RulesFile {
  readonly groups: { rules: { expr: string; for?: string }[] }[];
}

/**
 * Short windows must still outlast an election, and they keep their proportions. Longer ones keep only
 * their order. A minute becomes 4 s, ten minutes 18 s, and a day 94 s.
 */
const PROPORTIONAL_SECONDS_MAX = 180;
const SPEEDUP = 15;

const RANGE_OR_OFFSET = /(?<=\[|\[\w+:|\boffset\s+)(?:\d+[smhdw])+/g;

/** A consumer group's time gauge, and the chain of comparisons with constants that follows it. */
const GROUP_THRESHOLDS =
  /(group_\w+_seconds(?:\{[^}]*\})?(?:\[\w+\])?[\s)]*)((?:[<>]=?[\s\d*]+)+)/g;
const PRODUCT = /\d+(?:\s*\*\s*\d+)*/g;

export function shortSeconds(seconds: number): number {
  const ratio = seconds / PROPORTIONAL_SECONDS_MAX;
  return Math.round(Math.min(ratio, Math.cbrt(ratio)) * PROPORTIONAL_SECONDS_MAX / SPEEDUP);
}

function shortDuration(text: string): string {
  const ms = parseDurationMs(text);
  requireTrue(ms !== null, `"${text}" is not a valid duration`);
  return `${shortSeconds(ms / 1000)}s`;
}

function shortProduct(text: string): string {
  return String(shortSeconds(text.split("*").map(Number).reduce((a, b) => a * b)));
}

export function shortExpression(expression: string): string {
  return expression.replace(RANGE_OR_OFFSET, shortDuration).replace(
    GROUP_THRESHOLDS,
    (_, gauge: string, comparisons: string) => gauge + comparisons.replace(PRODUCT, shortProduct),
  );
}

/** Returns JSON, which is valid YAML. */
export function shortRules(yaml: string): string {
  const file = parseYaml(yaml) as unknown as RulesFile;
  for (const rule of file.groups.flatMap(({ rules }) => rules)) {
    rule.expr = shortExpression(rule.expr);
    rule.for &&= shortDuration(rule.for);
  }
  return JSON.stringify(file, null, 2);
}

export function shortDashboard(json: string): Dashboard {
  return JSON.parse(json, (key, value) => key === "expr" ? shortExpression(value) : value);
}
