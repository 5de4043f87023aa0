/** Stands in for the kubelets: runs the pods that the scheduler has bound, and removes deleted ones. */
import { sleep } from "../support/sleep.ts";
import type { Pod } from "./objects.ts";
import { type PodHost, RunningPod } from "./running_pod.ts";

const POLL_INTERVAL_MS = 300;

/** A container that was stopped because its pod was deleted. */
export interface Stop {
  readonly pod: RunningPod;
  /** The other pods that failed their startup probe, `/health/in-sync`, at that moment. */
  readonly outOfSync: readonly string[];
}

export class Kubelet implements AsyncDisposable {
  readonly pods = new Map<string, RunningPod>();
  readonly stops: Stop[] = [];
  /** Rejects if a pod could not be run. */
  readonly failure: Promise<never>;
  private readonly fail: (error: unknown) => void;
  private readonly seenUids = new Set<string>();
  private readonly loop: Promise<void>;
  private isClosed = false;

  constructor(private readonly host: Omit<PodHost, "beforeStop">) {
    ({ promise: this.failure, reject: this.fail } = Promise.withResolvers<never>());
    this.loop = this.poll().catch(this.fail);
  }

  pod(ordinal: number): RunningPod {
    return [...this.pods.values()].find(({ name }) => name.endsWith(`-${ordinal}`))!;
  }

  private async poll(): Promise<void> {
    while (!this.isClosed) {
      const { items } = await this.host.api.request<{ items: Pod[] }>("GET", "pods");
      for (const pod of items.filter(({ spec }) => spec.nodeName !== undefined)) {
        if (!this.seenUids.has(pod.metadata.uid)) this.runPod(pod).catch(this.fail);
        if (pod.metadata.deletionTimestamp) this.pods.get(pod.metadata.name)?.terminate();
      }
      await sleep(POLL_INTERVAL_MS);
    }
  }

  private async runPod(pod: Pod): Promise<void> {
    const { name, uid } = pod.metadata;
    this.seenUids.add(uid);
    const running = new RunningPod({ ...this.host, beforeStop: (each) => this.record(each) }, pod);
    this.pods.set(name, running);
    await running.ended;
    this.pods.delete(name);
    if (this.isClosed) return;
    await this.host.api.request("DELETE", `pods/${name}`, { gracePeriodSeconds: 0 });
  }

  private async record(pod: RunningPod): Promise<void> {
    const outOfSync: string[] = [];
    for (const other of this.pods.values()) {
      if (other === pod || await other.passes(other.pod.spec.containers[0].startupProbe)) continue;
      outOfSync.push(other.name);
    }
    this.stops.push({ pod, outOfSync });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.isClosed = true;
    await this.loop;
    const pods = [...this.pods.values()];
    await Promise.all(pods.map((pod) => pod.kill()));
    await Promise.allSettled(pods.map(({ ended }) => ended));
  }
}
