/** The report's last section: what was measured, on which machine, and how. */
import type { Run } from "../result_types.ts";
import { findSection } from "./figures.ts";
import type { Report } from "./report.ts";
import { HEADLINES } from "./selections.ts";

const METHOD = `
- **One small machine.** Clients and brokers share its cores and talk over loopback. The client often limits throughput, so CPU
  per GiB says more about a broker than its rate. Kafka gains more from additional cores than Takhin does, so the ratios do not
  carry over to large servers.
- **No fsync before an acknowledgment.** Kafka has none by default, so Takhin runs with \`takhin.acks.fsync.enable=false\`.
  [Durable writes](EXTRAS.md#durable-writes) compares the two with an fsync, and has the price of Takhin's default.
- **Rounds.** The brokers take turns within each round, and the order rotates. A figure without a range was measured once.
- **Warm-up.** Throughput and latency are measured after unmeasured load, so that the JVM has compiled Kafka's code. Kafka has the
  heap size and JVM options of its start script.
- **CPU and memory** include all threads and child processes of a broker, but not the clients or the kernel's writeback threads.
  Takhin starts writeback itself under sustained load, so it is charged for work that the kernel does for Kafka.
`;

export function describeRun(run: Run | undefined): string {
  if (run === undefined) return "an unknown commit";
  const { version, commit, rounds, date, environment = [] } = run;
  const details = [
    `commit ${commit}`,
    rounds === 1 ? "1 round" : `${rounds} rounds`,
    ...date ? [date] : [],
  ];
  const differences = environment.map(([name, value]) => `; ${name}: ${value}`).join("");
  return `Takhin ${version} (${details.join(", ")}${differences})`;
}

/** States the commit once if all sections share it, and otherwise lists the exceptions. */
function provenance(sections: Report["sections"]): string {
  const byRun = [...Map.groupBy(sections, ({ run }) => describeRun(run))];
  const [main, ...others] = byRun.sort(([, a], [, b]) => b.length - a.length);
  if (main === undefined) return "";
  if (others.length === 0) return `All figures come from ${main[0]}.\n`;
  const exceptions = others.map(([run, measured]) =>
    `- ${measured.map(({ title }) => title).join("; ")}: ${run}\n`
  );
  return `The figures come from ${main[0]}, except for these:\n\n${exceptions.join("")}`;
}

/** Describes the workloads of the summary. */
function workloads(sections: Report["sections"]): string[] {
  const titles = new Set(HEADLINES.flatMap(({ rows }) => rows.map(([, title]) => title)));
  return [...titles].flatMap((title) => findSection(sections, title) ?? [])
    .map(({ title, note, run }) => {
      const source = run?.extra ? ` Measured with ${describeRun(run)}.` : "";
      return `### ${title}\n\n${note}${source}\n`;
    });
}

export function methodMarkdown(report: Report): string {
  const missing = Object.entries(report.missing ?? {}).map(([part, why]) => `\`${part}\` (${why})`);
  return [
    "## Method\n",
    provenance(report.sections.filter(({ run }) => !run?.extra)),
    ...missing.length === 0 ? [] : [`**Parts without results:** ${missing.join(", ")}.\n`],
    report.environment.map(([name, value]) => `- ${name}: ${value}\n`).join(""),
    "All comparisons have these conditions:\n" + METHOD,
    "`deno task bench --show` prints every workload and figure of [results.json](results.json). " +
    "To repeat the measurements, see [Benchmarks](../docs/internals/benchmarks.md).\n",
    ...workloads(report.sections),
  ].join("\n");
}
