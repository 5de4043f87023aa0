/** Faults that outlast a minute, and the rule that a consumer makes progress or reports why not. */
import type { Logger, Problem, Status } from "../../../../sdk/connection.d.ts";
import type { Simulation } from "../../core/simulation.ts";

/** The causes that a report may give for each stall. Null means that any report is a false alarm. */
const CAUSES = {
  "hung handler": /^HANDLER_STUCK a-\d/,
  "refused leader": /10\.0\.0\.\d|TIMED_OUT/,
  "dropped connections": /UNAVAILABLE/,
  "no fault": null,
  "unreachable leader": /10\.0\.0\.\d|TIMED_OUT/,
  "slow transactions": /^TIMED_OUT.*transactionTimeout/,
  "handler below a minute": null,
  "failing handler": /^HANDLER_FAILING a-\d|InjectedError/,
  // A loop whose body hangs cannot receive the error, so only its status has it.
  "handler timeout": /^(HANDLER_TIMED_OUT|FAILED).*handlerTimeout/,
} as const;

export type StallKind = keyof typeof CAUSES;
export const STALLS = Object.keys(CAUSES) as StallKind[];

/** A minute, plus the intervals of automatic commits and of the progress check, and a rebalance. */
export const REPORT_MS_MAX = 75_000;

function describe({ code, topic, partition, message }: Problem): string {
  return `${code} ${topic}-${partition}: ${message}`;
}

export class Stall {
  isActive = false;
  /** The latest consumer of each application, and the warnings that it has logged. */
  private readonly consumers = new Map<string, { status: () => Status; warnings: string[] }>();
  /** The errors that applications received during the stall. */
  private readonly errors: { application: string; text: string }[] = [];
  private readonly cause: RegExp | null;

  /** `kind` is null in a history that has only short faults. */
  constructor(private readonly sim: Simulation, readonly kind: StallKind | null) {
    this.cause = kind && CAUSES[kind];
  }

  is(...kinds: StallKind[]): boolean {
    return this.isActive && kinds.includes(this.kind!);
  }

  /** Returns the logger for a new consumer. */
  observe(application: string, status: () => Status): Logger {
    const { sim } = this;
    const warnings: string[] = [];
    this.consumers.set(application, { status, warnings });
    return {
      info: (message) => sim.log(`${application} logs: ${message}`),
      warn: (message) => {
        sim.log(`${application} warns: ${message}`);
        const isAlarm = /no progress|handlerTimeout/.test(message);
        if (isAlarm) warnings.push(message);
        if (this.kind === "no fault" || (isAlarm && this.cause === null)) {
          sim.fail(`false alarm of ${application}: ${message}`);
        }
      },
    };
  }

  onError(application: string, text: string): void {
    if (this.kind === "no fault") this.sim.fail(`false alarm of ${application}: ${text}`);
    if (this.isActive) this.errors.push({ application, text });
  }

  /** Whether an application got an error that names the cause, or both a warning and a status. */
  isReportedBy(application: string): boolean {
    const { status, warnings } = this.consumers.get(application)!;
    const { healthy, problems } = status();
    const reports = [
      ...this.errors.filter((each) => each.application === application).map(({ text }) => text),
      ...healthy || warnings.length === 0 ? [] : problems.map(describe),
    ];
    return reports.some((report) => this.cause?.test(report));
  }

  get isHealthy(): boolean {
    return [...this.consumers.values()].every(({ status }) => status().healthy);
  }
}
