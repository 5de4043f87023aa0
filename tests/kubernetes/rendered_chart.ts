/** Renders the Helm chart, and runs a container's scripts on the host with a stand-in for `takhin`. */
import { parseYaml } from "../../lib/text/yaml.ts";
import { mustRun } from "../support/processes/run.ts";
import { spawn } from "../support/processes/spawn.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";
import { CHART, HELM } from "./tools.ts";

type Named = readonly { readonly name: string }[];

export interface PodTemplate {
  readonly spec: {
    readonly volumes: readonly { readonly name: string; readonly configMap?: unknown }[];
    readonly containers: readonly {
      readonly command: readonly string[];
      readonly env: readonly { readonly name: string; readonly value?: string }[];
      readonly lifecycle: { readonly preStop: { readonly exec: { readonly command: string[] } } };
      readonly volumeMounts: Named;
    }[];
  };
}

export async function helm(command: string, values: object): Promise<string> {
  await HELM.install();
  const input = JSON.stringify({ image: { repository: "takhin" }, ...values });
  const args = [...command.split(" "), CHART, "--values=-"];
  return new TextDecoder().decode(await mustRun([HELM.program("helm"), ...args], { input }));
}

export async function podTemplate(values: object): Promise<PodTemplate> {
  const manifest = await helm("template takhin --show-only=templates/statefulset.yaml", values);
  return (parseYaml(manifest) as unknown as { spec: { template: PodTemplate } }).spec.template;
}

/** Expands `$$` and `$(NAME)` as the kubelet does. */
function expand(text: string, env: Readonly<Record<string, string>>): string {
  return text.replace(/\$\$|\$\(([^)]*)\)/g, (match, name) => name ? env[name] ?? match : "$");
}

/** The container of pod 1. Its files are in a temporary directory. */
export class Container implements AsyncDisposable {
  private constructor(readonly root: TemporaryDirectory, private readonly template: PodTemplate) {}

  /** `programs` are the shell scripts that stand in for commands. */
  static async create(values: object, programs: Record<string, string>): Promise<Container> {
    const template = await podTemplate(values);
    const root = await TemporaryDirectory.create();
    for (const [name, script] of Object.entries(programs)) {
      await Deno.writeTextFile(root.join(name), `#!/bin/sh\n${script}`, { mode: 0o755 });
    }
    return new Container(root, template);
  }

  private spawn(command: readonly string[], env: Record<string, string>): Deno.ChildProcess {
    const { path } = this.root;
    const relocated = command.map((each) => each.replace(/\/(etc|run)\/takhin/g, path));
    return spawn(relocated, {
      cwd: path,
      env: { ...env, PATH: `${path}:${Deno.env.get("PATH")}` },
    });
  }

  private get env(): Record<string, string> {
    const env: Record<string, string> = { POD_NAME: "takhin-1" };
    for (const { name, value } of this.template.spec.containers[0].env) {
      if (value !== undefined) env[name] = expand(value, env);
    }
    return env;
  }

  start(heldPods?: string): Deno.ChildProcess {
    const env = { ...this.env, ...heldPods === undefined ? {} : { HELD_PODS: heldPods } };
    const { command } = this.template.spec.containers[0];
    return this.spawn(command.map((each) => expand(each, env)), env);
  }

  /** Returns the exit code of the preStop hook. */
  async preStop(): Promise<number> {
    const { command } = this.template.spec.containers[0].lifecycle.preStop.exec;
    return (await this.spawn(command, this.env).output()).code;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.root[Symbol.asyncDispose]();
  }
}

/** Returns the config that the node of pod 1 gets. */
export async function podConfig(values: object): Promise<Record<string, string>> {
  await using container = await Container.create(values, { takhin: "true" });
  const { success, stderr } = await container.start().output();
  if (!success) throw new Error(new TextDecoder().decode(stderr));
  const text = await Deno.readTextFile(container.root.join("server.yaml"));
  return parseYaml(text) as Record<string, string>;
}
