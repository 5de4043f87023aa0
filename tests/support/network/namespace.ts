/** A Linux network namespace without a name, so that it disappears with its last process. */
import { outputOf } from "../processes/run.ts";
import { RunningProgram } from "../processes/running_program.ts";

export class Namespace implements AsyncDisposable {
  private constructor(private readonly holder: RunningProgram) {}

  /** Throws `ProgramError` without permission to create one. */
  static async create(): Promise<Namespace> {
    // `cat` holds the namespace until its input closes.
    const command = ["unshare", "--net", "sh", "-c", "ip link set lo up && echo ready && exec cat"];
    const holder = new RunningProgram("unshare", command, { stdin: "piped" });
    return new Namespace(await holder.ready(/^ready$/));
  }

  /** Identifies the namespace in `ip link ... netns PID`. */
  get pid(): number {
    return this.holder.pid;
  }

  /** The command prefix that runs a program in the namespace, without an intermediate process. */
  get wrapper(): string[] {
    return ["nsenter", `--net=/proc/${this.pid}/ns/net`];
  }

  /** Runs a command line, which is split at spaces, and returns its output. */
  run(line: string): Promise<string> {
    return outputOf([...this.wrapper, ...line.split(" ")]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.holder.closeInput();
  }
}
