/** Runs one pod as a kubelet would: volumes, init containers, probes, restarts and termination. */
import type { Host } from "../support/network/namespace_network.ts";
import { sleep } from "../support/sleep.ts";
import { API_PORT, type ControlPlane, NAMESPACE } from "./control_plane.ts";
import type { Image } from "./image.ts";
import { GATEWAY, type Network } from "./network.ts";
import type { Container, Pod, Probe } from "./objects.ts";
import { run, startLogged } from "./tools.ts";
import { volumePath, writeVolume } from "./volumes.ts";

const RESTART_BACKOFF_MS = 1000;

export interface PodHost {
  readonly api: ControlPlane;
  readonly image: Image;
  readonly network: Network;
  readonly directory: string;
  /** Called before a deleted pod's container gets SIGTERM. */
  readonly beforeStop: (pod: RunningPod) => Promise<void>;
}

export class RunningPod {
  /** Exit codes of the container, oldest first. */
  readonly exitCodes: number[] = [];
  /** While it is set, a container that has exited is not restarted. */
  isHeld = false;
  isReady = false;
  readonly ended: Promise<void>;
  private network?: Host;
  private process?: Deno.ChildProcess;
  private termination?: Promise<void>;

  constructor(private readonly host: PodHost, readonly pod: Pod) {
    this.ended = this.run();
  }

  get name(): string {
    return this.pod.metadata.name;
  }

  get isTerminating(): boolean {
    return this.termination !== undefined;
  }

  private get container(): Container {
    return this.pod.spec.containers[0];
  }

  private async run(): Promise<void> {
    const { network, directory } = this.host;
    const domain = `${this.pod.spec.subdomain}.${NAMESPACE}.svc.cluster.local`;
    await using podNetwork = await network.attach(`${this.name}.${domain} ${domain}`);
    this.network = podNetwork;
    await this.writeVolumes();
    for (const each of this.pod.spec.initContainers ?? []) await run(this.wrap(each, each.command));
    while (!this.isTerminating) {
      const command = this.wrap(this.container, this.container.command);
      this.process = startLogged(command, `${directory}/${this.name}.log`);
      const probing = this.probeUntilExit();
      this.exitCodes.push((await this.process.status).code);
      this.process = undefined;
      await probing;
      await this.reportReady(false);
      do await sleep(RESTART_BACKOFF_MS); while (this.isHeld && !this.isTerminating);
    }
    await this.termination;
  }

  async writeVolumes(): Promise<void> {
    const { api, directory } = this.host;
    for (const volume of this.pod.spec.volumes) {
      await writeVolume(api, this.pod, volume, volumePath(directory, this.pod, volume));
    }
  }

  get address(): string {
    return this.network!.address;
  }

  private wrap(container: Container, command: readonly string[]): string[] {
    const { pod, host: { image, directory } } = this;
    const fields: Record<string, string> = {
      "metadata.name": this.name,
      "status.hostIP": GATEWAY,
      "spec.nodeName": pod.spec.nodeName!,
    };
    const env = Object.fromEntries([
      ["KUBERNETES_SERVICE_HOST", GATEWAY],
      ["KUBERNETES_SERVICE_PORT", String(API_PORT)],
      ...container.env.map((each) => [
        each.name,
        each.value ?? fields[each.valueFrom!.fieldRef.fieldPath],
      ]),
    ]);
    const mounts = container.volumeMounts.map(({ name, mountPath: target, readOnly }) => {
      const volume = pod.spec.volumes.find((each) => each.name === name)!;
      return { source: volumePath(directory, pod, volume), target, readOnly };
    });
    const sandbox = { user: pod.spec.securityContext.runAsUser, env, mounts };
    return [...this.network!.wrapper, ...image.wrap(sandbox, command)];
  }

  /** Like `kubectl exec`. */
  exec(command: readonly string[], input?: string): Promise<string> {
    return run(this.wrap(this.container, command), input);
  }

  async passes({ httpGet, timeoutSeconds }: Probe): Promise<boolean> {
    const port = this.container.ports.find(({ name }) => name === httpGet.port)!.containerPort;
    const url = `http://${this.network?.address}:${port}${httpGet.path}`;
    const response = await fetch(url, { signal: AbortSignal.timeout(timeoutSeconds * 1000) })
      .catch(() => null); // A connection error is a failed probe.
    await response?.body?.cancel();
    return response?.ok ?? false;
  }

  private async probeUntilExit(): Promise<void> {
    const { startupProbe, readinessProbe, livenessProbe } = this.container;
    const { status } = this.process!;
    const repeat = async (probe: Probe, onResult: (failures: number) => Promise<boolean>) => {
      for (let failures = 0; this.process !== undefined;) {
        failures = await this.passes(probe) ? 0 : failures + 1;
        if (this.process === undefined || await onResult(failures)) return;
        await Promise.race([status, sleep(probe.periodSeconds * 1000)]);
      }
    };
    const killAfter = async (probe: Probe, failures: number) => {
      if (failures >= probe.failureThreshold) await this.signal("SIGKILL");
      return false;
    };
    await repeat(startupProbe, async (n) => n === 0 || await killAfter(startupProbe, n));
    await Promise.all([
      repeat(livenessProbe, (failures) => killAfter(livenessProbe, failures)),
      repeat(readinessProbe, async (failures) => {
        const isDecided = failures === 0 || failures >= readinessProbe.failureThreshold;
        if (isDecided && this.isReady !== (failures === 0)) await this.reportReady(failures === 0);
        return false;
      }),
    ]);
  }

  private async reportReady(isReady: boolean): Promise<void> {
    this.isReady = isReady;
    const lastTransitionTime = new Date(Date.now() - 1000).toISOString();
    const conditions = [{ type: "Ready", status: isReady ? "True" : "False", lastTransitionTime }];
    const status = { phase: "Running", podIP: this.network!.address, conditions };
    await this.host.api.request("PATCH", `pods/${this.name}/status`, { status });
  }

  /** Signals the container's PID 1, which is the only child of bubblewrap. */
  async signal(signal: Deno.Signal): Promise<void> {
    if (this.process === undefined) return;
    await new Deno.Command("pkill", { args: [`-${signal}`, "-P", `${this.process.pid}`] }).output();
  }

  terminate(): void {
    this.termination ??= this.stopContainer();
  }

  private async stopContainer(): Promise<void> {
    const { process } = this;
    if (process === undefined) return;
    const graceMs = this.pod.spec.terminationGracePeriodSeconds * 1000;
    const timer = setTimeout(() => this.signal("SIGKILL"), graceMs);
    const hook = this.container.lifecycle?.preStop.exec.command;
    if (hook) await this.exec(hook).catch((error) => console.log(`preStop hook: ${error.message}`));
    await this.host.beforeStop(this);
    await this.signal("SIGTERM");
    await process.status;
    clearTimeout(timer);
  }

  /** Stops the pod immediately, at the end of a test. */
  async kill(): Promise<void> {
    this.termination ??= Promise.resolve();
    await this.signal("SIGKILL");
  }
}
