/** A group member's process: parses its events, tracks its assignment, and stops it. */
import { PROJECT } from "../paths.ts";
import { ProgramError } from "../processes.ts";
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
  private hasExited = false;
  private failure: Error | null = null;
  private readonly exited: Promise<Deno.CommandStatus>;

  private constructor(
    /** Members are numbered in join order, starting at 1. */
    readonly number: number,
    private readonly child: Deno.ChildProcess,
    private readonly logPath: string,
    private readonly listener: EventsListener,
  ) {
    this.exited = this.monitor();
  }

  /** Starts a member and redirects its standard error to a file. */
  static start(
    number: number,
    [program, ...args]: readonly string[],
    logPath: string,
    listener: EventsListener,
  ): Member {
    const child = new Deno.Command(program, {
      args,
      cwd: PROJECT,
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    return new Member(number, child, logPath, listener);
  }

  /** Throws if the member exited unexpectedly or printed an invalid event. */
  requireAlive(): void {
    if (this.failure !== null) throw this.failure;
  }

  private async monitor(): Promise<Deno.CommandStatus> {
    const log = await Deno.open(this.logPath, { create: true, write: true, truncate: true });
    const [, , status] = await Promise.all([
      this.readEvents().catch((error: Error) => this.failure ??= error),
      this.child.stderr.pipeTo(log.writable),
      this.child.status,
    ]);
    this.hasExited = true;
    if (!this.isStopping) {
      const exitStatus = status.signal ?? status.code;
      this.failure ??= new ProgramError(
        `member ${this.number} exited with ${exitStatus}; see ${this.logPath}`,
      );
      this.listener(this, []);
    }
    return status;
  }

  private async readEvents(): Promise<void> {
    let rest = "";
    for await (const text of this.child.stdout.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + text).split("\n");
      rest = lines.pop()!;
      const events = lines.map(parseEvent);
      for (const event of events) this.apply(event);
      this.listener(this, events);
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
    const input = this.child.stdin.getWriter();
    await input.write(new TextEncoder().encode("leave\n"));
    await input.close();
    const timer = setTimeout(() => this.kill(), LEAVE_MS_MAX);
    const { code, signal } = await this.exited;
    clearTimeout(timer);
    if (this.failure !== null) throw this.failure;
    if (code === 0 && this.hasLeft) return;
    throw new ProgramError(
      `member ${this.number} failed to leave (exit status ${signal ?? code}); see ` +
        `${this.logPath}`,
    );
  }

  /** Sends SIGKILL. Resolves after all of the member's output has been processed. */
  async kill(): Promise<void> {
    this.isStopping = true;
    try {
      if (this.pid === null) this.child.kill("SIGKILL");
      else if (!this.hasExited) Deno.kill(this.pid, "SIGKILL");
    } catch {
      // It has already exited.
    }
    await this.exited;
  }
}
