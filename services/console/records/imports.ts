/** The running and recent imports of a node, so that a client that lost its connection can learn the outcome. */
import type { Caller, RetainedCaller, ServiceHost } from "../../host.ts";
import type { RecordImport } from "../../../client/record_files/import/import.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { ImportStatus } from "../api/transfers.ts";
import { ConsoleError, errorBody, problemOrInternalError } from "../http/console_error.ts";
import { asConsoleError, reportJson } from "./import_records.ts";

/** Dry runs are counted separately, so that long imports do not block previews. */
export const RUNNING_MAX = 4;
const RETAINED_MAX = 200;
const RETAINED_PER_PRINCIPAL_MAX = 20;
const RETENTION_MS = 24 * 60 * 60 * 1000;

export interface ImportRun {
  readonly id: string | undefined;
  readonly caller: Caller;
  readonly topic: string;
  readonly dryRun: boolean;
  /** A prefix may end before its first record. */
  readonly isPrefix: boolean;
  readonly job: RecordImport;
}

export interface ImportOutcome {
  readonly status: ImportStatus;
  readonly problem: ConsoleError | null;
}

interface Running extends ImportRun {
  readonly id: string;
  readonly owner: RetainedCaller;
}

interface Retained {
  readonly owner: RetainedCaller;
  readonly status: ImportStatus;
  readonly endedMs: number;
}

function isSamePrincipal({ principal: a }: Caller, { principal: b }: Caller): boolean {
  return a.type === b.type && a.name === b.name;
}

/** An API key that was created under the name of a revoked one is not the same caller. */
function isOwner(owner: RetainedCaller, caller: Caller): boolean {
  if (!isSamePrincipal(owner.caller, caller)) return false;
  return caller.principal.type !== "ApiKey" || !owner.isRevoked();
}

function runningStatus({ id, topic, dryRun, job }: Running): ImportStatus {
  const report = { ...reportJson(job.report, dryRun), resume: job.checkpoint() };
  return { id, topic, state: "running", error: null, ...report };
}

function requireRecords({ job: { report }, isPrefix }: Running): void {
  if (report.records + report.skipped + report.alreadyWritten > 0) return;
  if (isPrefix && report.rejected === 0) return;
  const [first] = report.problems;
  const message = first === undefined
    ? "The request body contains no records."
    : `Every record was rejected. Line ${first.line}: ${first.message.replace(/\.?$/, ".")}`;
  throw new ConsoleError(409, "INVALID_REQUEST", message);
}

function progressNote({ written, unconfirmed, resume }: ImportStatus): string {
  if (written + unconfirmed === 0) return "No records were written.";
  const counts = `Records written: ${written}, unconfirmed: ${unconfirmed}.`;
  if (resume === null) return counts;
  return `${counts} To write the rest, send the file again with the token in \`resume\` as the ` +
    "resume parameter.";
}

export class Imports {
  private readonly running = new Set<Running>();
  /** The oldest comes first. */
  private retained: Retained[] = [];

  constructor(private readonly serviceHost: ServiceHost) {}

  /** Throws only if the import cannot start. */
  async run(request: ImportRun, body: AsyncIterable<Uint8Array>): Promise<ImportOutcome> {
    const run = this.admit(request, request.id ?? crypto.randomUUID());
    const { id, caller, owner, topic, dryRun, job } = run;
    const unwatch = this.serviceHost.watchAccess(caller, null, (error) => job.stop(error));
    let problem: ConsoleError | null = null;
    let cause: unknown;
    try {
      await job.run(body);
      requireRecords(run);
    } catch (error) {
      cause = error;
      problem = problemOrInternalError(asConsoleError(error), this.serviceHost.logger, "import", {
        topic,
      });
    } finally {
      unwatch();
      this.running.delete(run);
    }
    const report = reportJson(job.report, dryRun, cause);
    const status: ImportStatus = { id, topic, state: "completed", error: null, ...report };
    if (problem !== null) {
      const { error } = errorBody(problem);
      if (!dryRun) error.message += ` ${progressNote(status)}`;
      Object.assign(status, { state: "failed", error });
    }
    if (!dryRun || request.id !== undefined) this.retain(owner, status);
    else owner.release();
    return { status, problem };
  }

  private admit(request: ImportRun, id: string): Running {
    const { caller, dryRun } = request;
    const running = [...this.running];
    if (running.some((other) => other.id === id && isSamePrincipal(other.caller, caller))) {
      const message = `The import ${id} is still running. Wait for it, or use another ID.`;
      throw new ConsoleError(409, "INVALID_REQUEST", message, "id");
    }
    if (running.filter((other) => other.dryRun === dryRun).length >= RUNNING_MAX) {
      const message = `This node is already running ${RUNNING_MAX} imports. Retry later.`;
      throw new ConsoleError(429, "THROTTLING_QUOTA_EXCEEDED", message);
    }
    this.evict((old) => old.status.id === id && isSamePrincipal(old.owner.caller, caller));
    const run = { ...request, id, owner: this.serviceHost.retain(caller) };
    this.running.add(run);
    return run;
  }

  private retain(owner: RetainedCaller, status: ImportStatus): void {
    this.retained.push({ owner, status, endedMs: this.serviceHost.clock.monotonic() });
    const owned = this.retained.filter((each) => isSamePrincipal(each.owner.caller, owner.caller));
    if (owned.length > RETAINED_PER_PRINCIPAL_MAX) this.evict((each) => each === owned[0]);
    const [oldest] = this.retained;
    if (this.retained.length > RETAINED_MAX) this.evict((each) => each === oldest);
  }

  private evict(isEvicted: (entry: Retained) => boolean): void {
    for (const { owner } of this.retained.filter(isEvicted)) owner.release();
    this.retained = this.retained.filter((each) => !isEvicted(each));
  }

  /** The caller's imports: the running ones, then the most recent. */
  list(caller: Caller): ImportStatus[] {
    const sinceMs = this.serviceHost.clock.monotonic() - RETENTION_MS;
    this.evict(({ endedMs }) => endedMs < sinceMs);
    const isCallerOwner = (entry: Running | Retained) => isOwner(entry.owner, caller);
    return [
      ...[...this.running].filter(isCallerOwner).map(runningStatus),
      ...this.retained.filter(isCallerOwner).map(({ status }) => status).reverse(),
    ];
  }

  /** Throws RESOURCE_NOT_FOUND. */
  find(id: string, caller: Caller): ImportStatus {
    const found = this.list(caller).find((status) => status.id === id);
    if (found !== undefined) return found;
    const message =
      `Import ${id} not found. Its status is available for one day, and only on the node that ` +
      "ran it.";
    throw new KafkaError("RESOURCE_NOT_FOUND", message);
  }

  /** Stops the running imports while the node can still respond with their outcomes. */
  close(): void {
    const reason = new ConsoleError(503, "BROKER_NOT_AVAILABLE", "The node is shutting down.");
    for (const { job } of this.running) job.stop(reason);
  }
}

const importsByHost = new WeakMap<ServiceHost, Imports>();

export function getImports(serviceHost: ServiceHost): Imports {
  let imports = importsByHost.get(serviceHost);
  if (imports === undefined) importsByHost.set(serviceHost, imports = new Imports(serviceHost));
  return imports;
}
