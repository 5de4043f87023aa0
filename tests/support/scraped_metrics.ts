/** What `/metrics` answers, by the text before each number; checks that the text is in order. */

const HELP = /^# HELP ([a-zA-Z_:][\w:]*) .+$/;
const TYPE = /^# TYPE ([a-zA-Z_:][\w:]*) (counter|gauge|summary|histogram)$/;
const SERIES =
  /^([a-zA-Z_:][\w:]*)((?:\{[a-zA-Z_]\w*="(?:[^"\\\n]|\\[\\"n])*"(?:,[a-zA-Z_]\w*="(?:[^"\\\n]|\\[\\"n])*")*\})?) (\S+)$/;

export class Scraped {
  private constructor(readonly values: ReadonlyMap<string, number>) {}

  /** Throws where a family comes twice, or a series is not in its own. */
  static parse(text: string): Scraped {
    const values = new Map<string, number>();
    const families = new Set<string>();
    let family = "";
    for (const line of text.trimEnd().split("\n")) {
      const help = HELP.exec(line);
      if (help !== null) {
        family = help[1];
        if (families.has(family)) throw new Error(`family ${family} comes twice`);
        families.add(family);
        continue;
      }
      if (TYPE.exec(line)?.[1] === family || line === "# EOF") continue;
      const series = SERIES.exec(line);
      if (series === null) throw new Error(`not in the format: ${line}`);
      const [, name, labels, value] = series;
      if (!/^(?:_total|_bucket|_sum|_count)?$/.test(name.slice(family.length))) {
        throw new Error(`${name} stands in family ${family}`);
      }
      if (values.has(name + labels)) throw new Error(`${name}${labels} comes twice`);
      values.set(name + labels, Number(value.replace("Inf", "Infinity")));
    }
    return new Scraped(values);
  }

  /** `query` is what follows `/metrics`. */
  static async from(url: string, query = ""): Promise<Scraped> {
    const response = await fetch(`${url}/metrics${query}`);
    const text = await response.text();
    if (response.status !== 200) throw new Error(`${response.status}: ${text}`);
    return Scraped.parse(text);
  }

  /** The number after `name{label="value"}`. Throws where there is none. */
  value(series: string): number {
    const value = this.values.get(series);
    if (value === undefined) throw new Error(`there is no ${series}`);
    return value;
  }

  /** The series of a family, without its name. */
  family(name: string): Record<string, number> {
    const own = [...this.values].filter(([series]) => /^[^{]*/.exec(series)![0] === name);
    return Object.fromEntries(own.map(([series, value]) => [series.slice(name.length), value]));
  }
}
