/** A group member's process: parses its events, tracks its assignment, and stops it. */
import { RunningProgram } from "../../support/processes/running_program.ts";
import { type MemberEvent, parseEvent } from "./events.ts";

const LEAVE_MS_MAX = 60_000;

/** Receives a member's events, one chunk of output at a time. */
export type EventsListener = (member: Member, events: readonly MemberEvent[]) => void;

export class Member {
  /** The partitions that it owns according to its events. */
  readonly owned = new Set<number>();
  /** When its assignment last changed, as Unix time in microseconds. */
  changedAt = 0;
  /** When it last consumed and last committed, as Unix time in microseconds. */
  consumedAt = 0;
  committedAt = 0;

  private pid: number | null = null;
  private hasLeft = false;
  private isStopping = false;
  private failure: Error | null = null;
  private readonly program: RunningProgram;

  /** Starts a member and appends its standard error to a file. */
  constructor(
    /** Members are numbered in join order, starting at 1. */
    readonly number: number,
    command: readonly string[],
    logPath: string,
    private readonly listener: EventsListener,
  ) {
    const onLines = (lines: readonly string[]) => this.handleLines(lines);
    this.program = new RunningProgram(`member ${number}`, command, {
      stdin: "piped",
      logPath,
      onLines,
    });
    this.program.exited.then(() => {
      if (this.isStopping) return;
      this.failure ??= this.program.error("exited");
      listener(this, []);
    });
  }

  /** Throws if the member exited unexpectedly or printed an invalid event. */
  requireAlive(): void {
    if (this.failure !== null) throw this.failure;
  }

  private handleLines(lines: readonly string[]): void {
    try {
      const events = lines.map(parseEvent);
      for (const event of events) this.apply(event);
      this.listener(this, events);
    } catch (error) {
      this.failure ??= error as Error;
    }
  }

  private apply(event: MemberEvent): void {
    switch (event.type) {
      case "started":
        this.pid = event.pid;
        break;
      case "assigned":
        for (const partition of event.partitions) this.owned.add(partition);
        this.changedAt = event.at;
        break;
      case "revoked":
      case "lost":
        for (const partition of event.partitions) this.owned.delete(partition);
        this.changedAt = event.at;
        break;
      case "record":
        this.consumedAt = event.at;
        break;
      case "committed":
        this.committedAt = event.at;
        break;
      case "left":
        this.hasLeft = true;
    }
  }

  /**
   * Makes the member leave and waits for it to exit. Throws `ProgramError` if it does not leave
   * gracefully.
   */
  async leave(): Promise<void> {
    this.isStopping = true;
    await this.program.write("leave\n");
    const timer = setTimeout(() => this.kill(), LEAVE_MS_MAX);
    const { success } = await this.program.closeInput();
    clearTimeout(timer);
    if (this.failure !== null) throw this.failure;
    if (!success || !this.hasLeft) throw this.program.error("failed to leave");
  }

  /** Sends SIGKILL. Resolves after all of the member's output has been processed. */
  async kill(): Promise<void> {
    this.isStopping = true;
    try {
      if (this.pid === null) this.program.signal("SIGKILL");
      else if (!this.program.hasExited) Deno.kill(this.pid, "SIGKILL");
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error; // It has just exited.
    }
    await this.program.exited;
  }
}
