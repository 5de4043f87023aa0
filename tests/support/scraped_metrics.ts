/** Parses and validates a `/metrics` response. Values are keyed by series name and labels. */

const HELP = /^# HELP ([a-zA-Z_:][\w:]*) .+$/;
const TYPE = /^# TYPE ([a-zA-Z_:][\w:]*) (counter|gauge|summary|histogram)$/;
const SERIES =
  /^([a-zA-Z_:][\w:]*)((?:\{[a-zA-Z_]\w*="(?:[^"\\\n]|\\[\\"n])*"(?:,[a-zA-Z_]\w*="(?:[^"\\\n]|\\[\\"n])*")*\})?) (\S+)$/;

export class ScrapedMetrics {
  private constructor(readonly values: ReadonlyMap<string, number>) {}

  /** Throws if a family or series is duplicated, or a series is outside its family. */
  static parse(text: string): ScrapedMetrics {
    const values = new Map<string, number>();
    const families = new Set<string>();
    let family = "";
    for (const line of text.trimEnd().split("\n")) {
      const help = HELP.exec(line);
      if (help !== null) {
        family = help[1];
        if (families.has(family)) throw new Error(`duplicate family ${family}`);
        families.add(family);
        continue;
      }
      if (TYPE.exec(line)?.[1] === family || line === "# EOF") continue;
      const series = SERIES.exec(line);
      if (series === null) throw new Error(`invalid metrics line: ${line}`);
      const [, name, labels, value] = series;
      if (!/^(?:_total|_bucket|_sum|_count)?$/.test(name.slice(family.length))) {
        throw new Error(`${name} does not belong to family ${family}`);
      }
      if (values.has(name + labels)) throw new Error(`duplicate series ${name}${labels}`);
      values.set(name + labels, Number(value.replace("Inf", "Infinity")));
    }
    return new ScrapedMetrics(values);
  }

  /** `query` is appended to `/metrics`. */
  static async from(url: string, query = ""): Promise<ScrapedMetrics> {
    const response = await fetch(`${url}/metrics${query}`);
    const text = await response.text();
    if (response.status !== 200) throw new Error(`${response.status}: ${text}`);
    return ScrapedMetrics.parse(text);
  }

  /** Returns the value of a series such as `name{label="value"}`. Throws if it is missing. */
  value(series: string): number {
    const value = this.values.get(series);
    if (value === undefined) throw new Error(`series not found: ${series}`);
    return value;
  }

  /** Returns the values of a family's series, keyed by their labels. */
  family(name: string): Record<string, number> {
    const matching = [...this.values].filter(([series]) => /^[^{]*/.exec(series)![0] === name);
    return Object.fromEntries(
      matching.map(([series, value]) => [series.slice(name.length), value]),
    );
  }
}
