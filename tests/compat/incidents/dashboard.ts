/** A model of how Grafana resolves variables and colors a tile. It rejects features that it lacks. */
import { CheckError, requireTrue } from "../report.ts";
import type { Labels, Period, Prometheus } from "./prometheus.ts";

interface Variable {
  readonly name: string;
  readonly type: string;
  readonly query: string | { readonly query: string };
  readonly regex?: string;
  readonly includeAll?: boolean;
  readonly allValue?: string;
}

interface Colored {
  readonly color?: string;
}

type Mapping =
  | { type: "value"; options: Record<string, Colored> }
  | { type: "special"; options: { match: string; result: Colored } };

export interface Panel {
  readonly type: string;
  readonly title: string;
  readonly panels?: readonly Panel[];
  readonly targets?: readonly { readonly expr: string; readonly instant?: boolean }[];
  readonly fieldConfig: {
    readonly defaults: {
      readonly mappings?: readonly Mapping[];
      readonly thresholds: { readonly steps: readonly { color: string; value: number | null }[] };
    };
  };
}

export interface Dashboard {
  readonly panels: readonly Panel[];
  readonly templating: { readonly list: readonly Variable[] };
}

/** Four scrape intervals. */
const RATE_INTERVAL = "4s";

export const panelsOf = ({ panels }: Dashboard) =>
  panels.flatMap((panel) => [panel, ...panel.panels ?? []]);

export function interpolate(query: string, variables: Labels): string {
  return query.replace(/\$([a-z_]\w*)/g, (text, name) => {
    requireTrue(name in variables, `${text} is not defined in ${query}`);
    return variables[name];
  });
}

/** Returns the label that a variable selects, and the values that it offers. */
async function optionsOf(prometheus: Prometheus, query: string, regex: string, period: Period) {
  const [, expression] = /^query_result\((.+)\)$/.exec(query) ?? [];
  if (expression !== undefined) {
    const labels = (await prometheus.instant(expression, period.end)).flatMap(({ metric }) =>
      Object.entries(metric)
    );
    const pattern = new RegExp(regex.slice(1, -1));
    const found = labels.filter(([name, value]) =>
      pattern.exec(`${name}="${value}"`)?.[1] === value
    );
    return { label: found[0]?.[0], values: found.map(([, value]) => value) };
  }
  const [, selector, label] = /^label_values\((.+), *(\w+)\)$/.exec(query) ?? [];
  requireTrue(selector !== undefined, `unsupported variable query: ${query}`);
  const series = await prometheus.range(selector, period);
  return { label, values: [...new Set(series.flatMap(({ metric }) => metric[label] ?? []))] };
}

/** Selects the `wanted` label values if they are offered, and otherwise "All" or the first value. */
export async function resolveVariables(
  prometheus: Prometheus,
  dashboard: Dashboard,
  wanted: Labels,
  period: Period,
): Promise<Labels> {
  const variables: Record<string, string> = { "__rate_interval": RATE_INTERVAL };
  for (const { name, type, query, regex = "", includeAll, allValue } of dashboard.templating.list) {
    const text = interpolate(typeof query === "string" ? query : query.query, variables);
    if (type === "textbox") variables[name] = text;
    if (type !== "query") continue;
    const { label, values } = await optionsOf(prometheus, text, regex, period);
    if (values.includes(wanted[label])) variables[name] = wanted[label];
    else if (includeAll) variables[name] = allValue ?? `(${values.join("|")})`;
    else variables[name] = values[0] ?? "";
  }
  return variables;
}

function mappedColor(mapping: Mapping, value: number | null): string | undefined {
  if (mapping.type === "value") return mapping.options[String(value)]?.color;
  if (mapping.type !== "special") throw new CheckError(`unsupported: ${JSON.stringify(mapping)}`);
  const { match, result } = mapping.options;
  return value === null && match.startsWith("null") ? result.color : undefined;
}

/** Without a mapping, missing data has the color of the lowest threshold. */
function colorOf({ fieldConfig: { defaults } }: Panel, value: number | null): string {
  const mapped = defaults.mappings?.map((mapping) => mappedColor(mapping, value)).find(Boolean);
  const reached = defaults.thresholds.steps
    .findLast((step) => step.value === null || (value !== null && value >= step.value));
  return mapped ?? reached!.color;
}

/** Returns a tile's values at the end of the period. A range query shows its last value, however old. */
export async function readTile(
  prometheus: Prometheus,
  panel: Panel,
  variables: Labels,
  { start, end }: Period,
): Promise<{ value: number | null; color: string }[]> {
  const results = await Promise.all(
    panel.targets!.map(({ expr, instant }) =>
      prometheus.range(interpolate(expr, variables), { start: instant ? end : start, end })
    ),
  );
  const values = results.flat().map(({ values }) => Number(values.at(-1)![1]));
  return (values.length > 0 ? values : [null])
    .map((value) => ({ value, color: colorOf(panel, value) }));
}
