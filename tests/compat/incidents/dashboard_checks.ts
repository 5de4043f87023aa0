/** Checks the dashboard on the recorded scrapes, with the cluster of three nodes selected. */
import { requireTrue } from "../report.ts";
import { type Dashboard, interpolate, panelsOf, readTile, resolveVariables } from "./dashboard.ts";
import type { Period, Prometheus, Series } from "./prometheus.ts";
import { IN_MAIN, MAIN } from "./rig.ts";

/** The order in which Prometheus adds values changes the last digits. */
const COMPARED_DIGITS = 6;

const ALARMING_COLOR = /red|orange|yellow/;

/** Adds the cluster's labels to every selector. That changes no result of a correct query. */
function restrict(query: string, metricNames: readonly string[]): string {
  return query.replace(/"[^"]*"|([\w:]+)(\{)?/g, (text, name, brace) => {
    return metricNames.includes(name) ? `${name}{${IN_MAIN}${brace ? "," : "}"}` : text;
  });
}

/** Ignores labels, because `topk` chooses freely among equal values. */
function pointsOf(series: readonly Series[]): string {
  return series.flatMap(({ values }) => values)
    .map(([seconds, value]) => `${seconds} ${Number(value).toPrecision(COMPARED_DIGITS)}`)
    .sort().join();
}

export class DashboardChecks {
  constructor(private readonly prometheus: Prometheus, private readonly dashboard: Dashboard) {}

  private async requireNoQuery(
    period: Period,
    problem: string,
    hasProblem: (series: Series[], query: string) => boolean | Promise<boolean>,
    panels = panelsOf(this.dashboard),
  ): Promise<void> {
    const variables = await resolveVariables(this.prometheus, this.dashboard, MAIN, period);
    const titles = new Set<string>();
    for (const { title, targets = [] } of panels) {
      for (const query of targets.map(({ expr }) => interpolate(expr, variables))) {
        if (await hasProblem(await this.prometheus.range(query, period), query)) titles.add(title);
      }
    }
    requireTrue(titles.size === 0, `${problem}: ${[...titles].join(", ")}`);
  }

  requireFinite(period: Period): Promise<void> {
    return this.requireNoQuery(period, "Inf or NaN", (series) => /Inf|NaN/.test(pointsOf(series)));
  }

  async requireOwnSeries(period: Period): Promise<void> {
    const names = await this.prometheus.metricNames();
    await this.requireNoQuery(period, "series of other targets", async (series, query) => {
      const own = await this.prometheus.range(restrict(query, names), period);
      return pointsOf(series) !== pointsOf(own);
    });
  }

  requireEmptyGraphs(seconds: number): Promise<void> {
    const graphs = panelsOf(this.dashboard).filter(({ type }) => type === "timeseries");
    const period = { start: seconds, end: seconds };
    return this.requireNoQuery(period, "has values", (series) => series.length > 0, graphs);
  }

  async requireTiles(titles: RegExp, look: "healthy" | "unhealthy", period: Period): Promise<void> {
    const { prometheus, dashboard } = this;
    const variables = await resolveVariables(prometheus, dashboard, MAIN, period);
    const tiles = panelsOf(dashboard).filter(({ type, title }) =>
      type === "stat" && titles.test(title)
    );
    requireTrue(tiles.length > 0, `no tile matches ${titles}`);
    const wrong: string[] = [];
    for (const tile of tiles) {
      for (const { value, color } of await readTile(prometheus, tile, variables, period)) {
        const isHealthy = !ALARMING_COLOR.test(color);
        if (isHealthy !== (look === "healthy")) {
          wrong.push(`"${tile.title}" is a ${color} ${value}`);
        }
      }
    }
    requireTrue(wrong.length === 0, wrong.join(", "));
  }
}
