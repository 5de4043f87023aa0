/** Runs `takhin start` as a separate process on an ephemeral port. */
import { ClusterClient, parseAddress } from "../../client/cluster.ts";
import { isPackagedProgram, type ProgramOptions, startProgram } from "./program.ts";

/** A line of the structured log. */
export interface LogLine {
  readonly level: string;
  readonly message: string;
  readonly [field: string]: unknown;
}

export interface NodeOptions extends ProgramOptions {
  readonly dataDirectory: string;
  /** Broker configs that extend or override the defaults of `launch`. Null omits a key. */
  readonly settings?: Readonly<Record<string, string | null>>;
  /** Additional arguments of `start`. */
  readonly arguments?: readonly string[];
}

/** The timeout for an expected log line, in milliseconds. */
const LOG_MS_MAX = 60_000;

interface Waiter {
  readonly matches: (line: LogLine) => boolean;
  readonly resolve: (line: LogLine) => void;
  readonly reject: (error: Error) => void;
}

/** Returns the PIDs of a process's children. Returns none on systems other than Linux. */
async function childrenOf(pid: number): Promise<number[]> {
  if (Deno.build.os !== "linux") return [];
  const args = [`/proc/${pid}/task/${pid}/children`]; // Deno needs --allow-all to read /proc.
  const { stdout } = await new Deno.Command("cat", { args, stderr: "null" }).output();
  return new TextDecoder().decode(stdout).split(" ").filter(Boolean).map(Number);
}

export class NodeProcess implements AsyncDisposable {
  /** The lines that the node has logged so far. */
  readonly log: LogLine[] = [];
  private readonly waiters = new Set<Waiter>();
  private readonly output: Promise<void>;
  private readonly errors: Promise<string>;
  private isRunning = true;
  /** Set once standard output is closed. */
  private failure: Error | null = null;

  private constructor(private readonly process: Deno.ChildProcess) {
    this.output = this.readLog();
    this.errors = new Response(process.stderr).text();
    process.status.then(() => this.isRunning = false);
  }

  /**
   * Starts a node and resolves once it serves requests. Throws with its error output if it exits
   * first.
   */
  static async start(options: NodeOptions): Promise<NodeProcess> {
    const node = await NodeProcess.launch(options);
    try {
      await node.logged("takhin is ready");
      await node.withClient((client) => client.metadata(null));
      return node;
    } catch (error) {
      await node.kill();
      throw error;
    }
  }

  /** Starts a node without waiting for it to become ready. */
  static async launch(options: NodeOptions): Promise<NodeProcess> {
    const { dataDirectory, settings = {}, arguments: more = [] } = options;
    const configs = {
      "listeners": "PLAINTEXT://127.0.0.1:0",
      "log.dirs": dataDirectory,
      "takhin.http.address": "",
      "takhin.registry.address": "",
      "takhin.proxy.address": "",
      "takhin.connect.address": "",
      ...settings,
    };
    const args = Object.entries(configs)
      .flatMap(([key, value]) => value === null ? [] : ["--set", `${key}=${value}`]);
    return new NodeProcess(await startProgram(["start", ...args, ...more], options, "null"));
  }

  private async readLog(): Promise<void> {
    let rest = "";
    for await (const text of this.process.stdout.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + text).split("\n");
      rest = lines.pop()!;
      for (const line of lines) this.handleLine(JSON.parse(line));
    }
    this.failure = new Error(`the node exited: ${await this.errors}`);
    for (const { reject } of this.waiters) reject(this.failure);
  }

  private handleLine(line: LogLine): void {
    this.log.push(line);
    for (const waiter of this.waiters) {
      if (waiter.matches(line)) waiter.resolve(line);
    }
  }

  /**
   * Waits for the first log line with this message and these fields. Throws on timeout, or if the
   * node exits first.
   */
  logged(message: string, fields: Readonly<Record<string, unknown>> = {}): Promise<LogLine> {
    return this.waitForLogMatching((line) =>
      line.message === message &&
      Object.entries(fields).every(([name, value]) => line[name] === value)
    );
  }

  /** Like `logged`, for any predicate. */
  waitForLogMatching(matches: (line: LogLine) => boolean): Promise<LogLine> {
    const found = this.log.find(matches);
    if (found !== undefined) return Promise.resolve(found);
    if (this.failure !== null) return Promise.reject(this.failure);
    return new Promise((resolve, reject) => {
      const onTimeout = () =>
        waiter.reject(new Error(`not logged within ${LOG_MS_MAX} ms: ${matches}`));
      const limit = setTimeout(onTimeout, LOG_MS_MAX);
      const settle = <T>(callback: (value: T) => void) => (value: T) => {
        clearTimeout(limit);
        this.waiters.delete(waiter);
        callback(value);
      };
      const waiter = { matches, resolve: settle(resolve), reject: settle(reject) };
      this.waiters.add(waiter);
    });
  }

  /** The PID of the node itself, even if a wrapper started it. */
  get pid(): number {
    const ready = this.log.find(({ message }) => message === "takhin is ready");
    return ready?.pid as number ?? this.process.pid;
  }

  /** `host:port` of the first listener. */
  get address(): string {
    const ready = this.log.find(({ message }) => message === "takhin is ready")!;
    return (ready.listeners as string[])[0].split("://")[1];
  }

  get host(): string {
    return parseAddress(this.address).host;
  }

  get port(): number {
    return parseAddress(this.address).port;
  }

  /** Returns a new client, which the caller must close. */
  client(): ClusterClient {
    return new ClusterClient({ bootstrapServers: this.address, clientId: "takhin-test" });
  }

  /** Calls `run` with a new client, and closes the client afterward. */
  async withClient<T>(run: (client: ClusterClient) => Promise<T>): Promise<T> {
    const client = this.client();
    try {
      return await run(client);
    } finally {
      client.close();
    }
  }

  /** Returns the process's resident set size, in bytes. */
  async residentBytes(): Promise<number> {
    // Deno needs --allow-all to read /proc, and not every Linux system has `ps`.
    const [program, ...args] = Deno.build.os === "linux"
      ? ["cat", `/proc/${this.pid}/status`]
      : ["ps", "-o", "rss=", "-p", String(this.pid)];
    const { stdout } = await new Deno.Command(program, { args }).output();
    const text = new TextDecoder().decode(stdout);
    return Number(/^(?:VmRSS:)?\s*(\d+)(?: kB)?$/m.exec(text)![1]) * 1024;
  }

  /** Resolves with the exit code once the node exits on its own. */
  get exitCode(): Promise<number> {
    return this.awaitExit();
  }

  /** Sends the signal, and resolves with the exit code. */
  async stop(signal: "SIGTERM" | "SIGINT" = "SIGTERM"): Promise<number> {
    if (this.isRunning) this.process.kill(signal);
    return await this.awaitExit();
  }

  /** Kills the node with SIGKILL. */
  async kill(): Promise<void> {
    if (this.isRunning) {
      // A package's launcher runs the node as a child, which would otherwise shut down gracefully.
      const children = isPackagedProgram ? await childrenOf(this.process.pid) : [];
      for (const pid of children) Deno.kill(pid, "SIGKILL");
      this.killLauncher();
    }
    await this.awaitExit();
  }

  /** Kills only the spawned process, which is not the node if it was started through a wrapper. */
  killLauncher(): void {
    try {
      this.process.kill("SIGKILL");
    } catch (error) {
      // Deno throws a TypeError if the process has already exited.
      if (!(error instanceof TypeError)) throw error;
    }
  }

  private async awaitExit(): Promise<number> {
    const { code } = await this.process.status;
    await this.output;
    await this.errors;
    return code;
  }

  /** Resolves with the node's standard error output once it exits. */
  get stderr(): Promise<string> {
    return this.errors;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
