/** The cluster under test, and the values of its release. */
import { shellWord } from "../../lib/text/printable.ts";
import type { Guest } from "../guest/guest.ts";
import { REPOSITORY } from "./images.ts";
import { ZONE_LABEL } from "./node.ts";
import { guideValues, type Operator, type Pod } from "./operator.ts";
import { CA_FILE, type Producer } from "./producer.ts";
import { type Certificates, POD_DOMAIN, USERS } from "./secrets.ts";

export interface Site {
  readonly guest: Guest;
  readonly operator: Operator;
  readonly producer: Producer;
  readonly certificates: Certificates;
  /** The source tree of the previous release. */
  readonly previousSource: string;
}

export const PODS = ["takhin-0", "takhin-1", "takhin-2"];

export type ImageTag = "previous" | "current";

/** The guide's values with TLS and users, racks, external access, a plugin and a memory limit. */
export function values(tag: ImageTag = "current"): Record<string, unknown> {
  const installed = guideValues("Install", "repository") as { config: object };
  return {
    ...installed,
    config: { ...installed.config, "takhin.connect.plugin.dirs": "/plugins" },
    extraVolumes: [{ name: "leak", configMap: { name: "leak" } }],
    extraVolumeMounts: [{ name: "leak", mountPath: "/plugins/leak" }],
    ...guideValues("TLS and users", "existingSecret"),
    image: { repository: REPOSITORY, tag },
    rack: { nodeLabel: ZONE_LABEL, image: `${REPOSITORY}:${tag}` },
    external: { enabled: true },
    // The node has one CPU.
    resources: { requests: { cpu: "100m", memory: "256Mi" }, limits: { memory: "512Mi" } },
  };
}

/** Returns the guest's command for an HTTP request as `admin`. It is much cheaper than `kubectl exec`. */
export function curl(path: string, pod = PODS[0]): string {
  const user = shellWord(`admin:${USERS.admin}`);
  return `curl -sS --fail-with-body --cacert ${CA_FILE} -u ${user} https://${pod}.${POD_DOMAIN}:8080${path}`;
}

async function resolvesTo(guest: Guest, name: string, pods: readonly Pod[]): Promise<boolean> {
  const { stdout } = await guest.attempt(`getent ahostsv4 ${name}`);
  const resolved = new Set(stdout.match(/^\S+/gm));
  return resolved.symmetricDifference(new Set(pods.map(({ address }) => address))).size === 0;
}

/** DNS keeps returning the address of a deleted pod, and curl and kcat exit if they cannot connect to it. */
export function waitForDns({ guest, operator }: Site): Promise<void> {
  return operator.waitUntil(async () => {
    const pods = await operator.pods();
    if (!pods.every(({ isReady }) => isReady)) return false;
    for (const pod of pods) {
      if (!await resolvesTo(guest, `${pod.name}.${POD_DOMAIN}`, [pod])) return false;
    }
    return await resolvesTo(guest, POD_DOMAIN, pods);
  }, "all pods to be ready, and DNS to have their addresses");
}

/** Runs a script in the guest that connects to the pods by name, and returns its output. */
export async function runClient(site: Site, script: string): Promise<string> {
  await waitForDns(site);
  return await site.guest.shell(script);
}

/** Returns the cluster ID on a pod's volume. */
export async function clusterIdOf({ operator }: Site, pod = PODS[0]): Promise<string> {
  const file = "/var/lib/takhin/data/log/meta.properties";
  return (await operator.shell(`kubectl exec ${pod} -c takhin -- grep ^cluster.id= ${file}`))
    .trim();
}
