/** A node as a process of its own: the same program with its own configuration. */

/** How a process ended. */
export interface NodeEnd {
  readonly code: number;
  readonly signal: string | null;
  /** The last line that it wrote to standard error; empty where there was none. */
  readonly lastWords: string;
}

export interface ChildNode {
  readonly pid: number;
  readonly ended: Promise<NodeEnd>;
  /** Does nothing where the process has ended. */
  signal(signal: Deno.Signal): void;
}

export interface ChildListener {
  /** A line of the node's log. */
  readonly onLog: (line: string) => void;
  /** A line of its standard error. */
  readonly onError: (line: string) => void;
}

/** Starts a node on a configuration file. */
export type Launch = (configFile: string, listener: ChildListener) => ChildNode;

/** Longer lines are cut, in characters: nobody may fill this program's memory. */
const LINE_LENGTH_MAX = 1 << 20;

async function readLines(
  stream: ReadableStream<Uint8Array<ArrayBuffer>>,
  take: (line: string) => void,
): Promise<void> {
  let rest = "";
  for await (const text of stream.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!.slice(0, LINE_LENGTH_MAX);
    lines.forEach(take);
  }
  if (rest !== "") take(rest);
}

/**
 * Makes what starts nodes by `command`, the command line of this program. They have no part in the signals
 * of a terminal, and end by themselves when this process is gone.
 */
export function launchBy(
  command: readonly string[],
  environment: Readonly<Record<string, string>>,
): Launch {
  return (configFile, { onLog, onError }) => {
    const child = new Deno.Command(command[0], {
      args: [...command.slice(1), "start", "--config", configFile, "--until-input-ends"],
      env: environment,
      clearEnv: true,
      detached: true,
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    let lastWords = "";
    const output = readLines(child.stdout, onLog);
    const errors = readLines(child.stderr, (line) => {
      lastWords = line;
      onError(line);
    });
    const end = async (): Promise<NodeEnd> => {
      const { code, signal } = await child.status;
      await Promise.all([output, errors]);
      return { code, signal, lastWords };
    };
    return {
      pid: child.pid,
      ended: end(),
      signal(signal) {
        try {
          child.kill(signal);
        } catch (error) {
          // The runtime throws this for a process that has ended, perhaps only just.
          if (!(error instanceof TypeError)) throw error;
        }
      },
    };
  };
}
