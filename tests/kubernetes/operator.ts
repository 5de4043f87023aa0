/** Follows docs/operate/kubernetes.md on the host, in a directory that has `deploy` and `values.yaml`. */
import { dirname } from "node:path";
import { assertEquals } from "../../lib/testing/assert.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import { shellWord } from "../../lib/text/printable.ts";
import { parseYaml } from "../../lib/text/yaml.ts";
import { GUEST_TIMEOUT_MS } from "../guest/guest.ts";
import { blocksUnder } from "../support/guides/code_blocks.ts";
import { outputOf } from "../support/processes/run.ts";
import { sleep } from "../support/sleep.ts";
import { HELM, KUBECTL } from "./tools.ts";

const GUIDE = "docs/operate/kubernetes.md";
const POLL_INTERVAL_MS = 3000;

/** Returns the only code block under a heading of the guide that contains `text`. */
export function guide(heading: string, text: string): string {
  const blocks = blocksUnder(GUIDE, heading).filter((block) => block.includes(text));
  assertEquals(blocks.length, 1, `the number of blocks with "${text}" under "${heading}"`);
  return blocks[0];
}

export function guideValues(heading: string, text: string): object {
  return parseYaml(guide(heading, text)) as object;
}

export interface Pod {
  readonly name: string;
  /** Changes if the pod is replaced, or if its container restarts. */
  readonly incarnation: string;
  readonly isReady: boolean;
  readonly address: string | undefined;
  /** The exit code of the previous container. */
  readonly lastExitCode: number | undefined;
}

interface PodObject {
  readonly metadata: { name: string; uid: string; deletionTimestamp?: string };
  readonly status: {
    podIP?: string;
    containerStatuses?: {
      ready: boolean;
      restartCount: number;
      lastState: { terminated?: { exitCode: number } };
    }[];
  };
}

function toPod({ metadata, status }: PodObject): Pod {
  const [container] = status.containerStatuses ?? [];
  return {
    name: metadata.name,
    incarnation: `${metadata.uid}/${container?.restartCount ?? 0}`,
    isReady: (container?.ready ?? false) && metadata.deletionTimestamp === undefined,
    address: status.podIP,
    lastExitCode: container?.lastState.terminated?.exitCode,
  };
}

export interface OperatorOptions {
  readonly directory: string;
  readonly kubeconfig: string;
  /** The operator's own `takhin`. */
  readonly program: string;
}

export class Operator {
  private readonly env: Record<string, string>;

  constructor(private readonly options: OperatorOptions) {
    const programs = [HELM.program("helm"), KUBECTL.program("kubectl"), options.program];
    const path = [...programs.map((each) => dirname(each)), Deno.env.get("PATH")].join(":");
    this.env = { PATH: path, HOME: options.directory, KUBECONFIG: options.kubeconfig };
  }

  /** Runs a script up to its first failing command, and returns its output. */
  shell(script: string): Promise<string> {
    const options = { cwd: this.options.directory, env: this.env, timeoutMs: GUEST_TIMEOUT_MS };
    return outputOf(["bash", "-eo", "pipefail", "-c", script], options);
  }

  follow(heading: string, text: string): Promise<string> {
    return this.shell(guide(heading, text));
  }

  /** Repeats a script until it succeeds. */
  waitFor(script: string): Promise<void> {
    const succeeds = async () => await this.shell(`(${script}) &>/dev/null && echo yes || true`);
    return this.waitUntil(async () => await succeeds() === "yes\n", script);
  }

  waitUntil(condition: () => Promise<boolean>, what: string): Promise<void> {
    return waitUntil(condition, what, {
      intervalMs: POLL_INTERVAL_MS,
      timeoutMs: GUEST_TIMEOUT_MS,
    });
  }

  write(name: string, text: string): Promise<void> {
    return Deno.writeTextFile(`${this.options.directory}/${name}`, text);
  }

  async useChartOf(source: string): Promise<void> {
    await this.shell(`ln -sfn ${shellWord(source)}/deploy deploy`);
  }

  /** Writes `values.yaml`, runs the guide's `helm upgrade`, and waits for the pods. */
  async apply(values: object): Promise<void> {
    await this.write("values.yaml", JSON.stringify(values));
    await this.follow("Install", "helm upgrade");
  }

  /** Like `apply`, for values with which the pods do not become ready. */
  async applyWithoutWaiting(values: object): Promise<void> {
    await this.write("values.yaml", JSON.stringify(values));
    await this.shell(guide("Install", "helm upgrade").split("\n")[0]);
  }

  async patchSecret(name: string, stringData: object): Promise<void> {
    await this.shell(
      `kubectl patch secret ${name} --patch ${shellWord(JSON.stringify({ stringData }))}`,
    );
  }

  async pods(): Promise<Pod[]> {
    return JSON.parse(await this.shell("kubectl get pods --output json")).items.map(toPod);
  }

  async pod(name: string): Promise<Pod | undefined> {
    return (await this.pods()).find((pod) => pod.name === name);
  }

  /** Asserts that an action replaces or restarts exactly these of the ready pods. */
  async assertRestarts(names: readonly string[], action: () => Promise<unknown>): Promise<void> {
    const before = (await this.pods()).filter(({ isReady }) => isReady);
    await action();
    const after = new Set((await this.pods()).map(({ incarnation }) => incarnation));
    const restarted = before.filter(({ incarnation }) => !after.has(incarnation));
    assertEquals(restarted.map(({ name }) => name), names, "the pods that restarted");
  }

  /** Returns the largest number of pods that were not ready at the same time during an action. */
  async countMostUnready(action: () => Promise<void>): Promise<number> {
    const { length: total } = await this.pods();
    const running = action().then(() => true);
    let most = 0;
    while (!await Promise.race([running, sleep(POLL_INTERVAL_MS)])) {
      most = Math.max(most, total - (await this.pods()).filter(({ isReady }) => isReady).length);
    }
    return most;
  }
}
