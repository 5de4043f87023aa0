/** A Prometheus server on loopback that scrapes its targets and itself every second. */
import { CondaPackage } from "../../support/conda_package.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { requireTrue } from "../report.ts";

export const PROMETHEUS = new CondaPackage("prometheus", "2.34.0");

export type Labels = Readonly<Record<string, string>>;

export interface Target {
  readonly port: number;
  readonly labels: Labels;
}

export interface Series {
  readonly metric: Labels;
  readonly values: readonly (readonly [seconds: number, value: string])[];
}

/** In Unix seconds, including both ends. */
export interface Period {
  readonly start: number;
  readonly end: number;
}

export interface Alert {
  readonly labels: Labels;
  readonly annotations: Labels;
  readonly state: "pending" | "firing";
}

export const nowSeconds = () => Math.floor(Date.now() / 1000);

function configOf(targets: readonly Target[]): string {
  const groups = targets.map(({ port, labels }) => ({ targets: [`${HOST}:${port}`], labels }));
  return JSON.stringify({
    "global": { "scrape_interval": "1s", "evaluation_interval": "1s" },
    "rule_files": ["rules.yml"],
    "scrape_configs": [{ "job_name": "prometheus", "static_configs": groups }],
  });
}

export class Prometheus implements AsyncDisposable {
  private constructor(private readonly program: RunningProgram, private readonly port: number) {}

  static async start(directory: string, rules: string, targets: Target[]): Promise<Prometheus> {
    const port = freePort();
    const config = `${directory}/prometheus.yml`;
    await Deno.writeTextFile(`${directory}/rules.yml`, rules);
    await Deno.writeTextFile(config, configOf([...targets, { port, labels: {} }]));
    const program = new RunningProgram("Prometheus", [
      // It has the priority of the nodes, because a late scrape counts as a failed one.
      ...["nice", "-n", "-5"],
      PROMETHEUS.program("prometheus"),
      `--config.file=${config}`,
      `--storage.tsdb.path=${directory}/tsdb`,
      `--web.listen-address=${HOST}:${port}`,
    ], { logPath: `${directory}/prometheus.log` });
    return new Prometheus(await program.ready(/Server is ready/), port);
  }

  private async get<T>(path: string, parameters: Labels = {}): Promise<T> {
    const url = `http://${HOST}:${this.port}/api/v1/${path}?${new URLSearchParams(parameters)}`;
    const { data, error } = await (await fetch(url)).json();
    requireTrue(error === undefined, `${parameters.query ?? path} failed: ${error}`);
    return data;
  }

  /** Evaluates the query at each second of the period. */
  async range(query: string, { start, end }: Period): Promise<Series[]> {
    const parameters = { query, start: `${start}`, end: `${end}`, step: "1" };
    return (await this.get<{ result: Series[] }>("query_range", parameters)).result;
  }

  instant(query: string, seconds = nowSeconds()): Promise<Series[]> {
    return this.range(query, { start: seconds, end: seconds });
  }

  async alerts(): Promise<Alert[]> {
    return (await this.get<{ alerts: Alert[] }>("alerts")).alerts;
  }

  metricNames(): Promise<string[]> {
    return this.get("label/__name__/values");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.program.kill();
  }
}
