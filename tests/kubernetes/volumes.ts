/** Creates the directories of a pod's volumes. */
import type { ControlPlane } from "./control_plane.ts";
import type { Pod, Volume, VolumeSource } from "./objects.ts";
import { run } from "./tools.ts";

type Files = Record<string, string>;

async function filesOf(api: ControlPlane, pod: Pod, source: VolumeSource): Promise<Files> {
  const data = async (path: string) => (await api.request<{ data: Files }>("GET", path)).data;
  if (source.configMap) return await data(`configmaps/${source.configMap.name}`);
  if (source.secret) {
    const entries = Object.entries(await data(`secrets/${source.secret.secretName}`));
    return Object.fromEntries(entries.map(([name, base64]) => [name, atob(base64)]));
  }
  if (source.serviceAccountToken === undefined) return {};
  const path = `serviceaccounts/${pod.spec.serviceAccountName}/token`;
  const { status } = await api.request<{ status: { token: string } }>("POST", path, { spec: {} });
  return { [source.serviceAccountToken.path]: status.token };
}

/** A claim's directory outlives the pod. */
export function volumePath(root: string, pod: Pod, volume: Volume): string {
  return `${root}/${volume.persistentVolumeClaim?.claimName ?? pod.metadata.uid + volume.name}`;
}

/** Creates or refreshes a volume. As with `fsGroup`, root owns it and the group has access. */
export async function writeVolume(
  api: ControlPlane,
  pod: Pod,
  volume: Volume,
  path: string,
): Promise<void> {
  await run(["install", "-d", "-m", "2775", "-g", `${pod.spec.securityContext.fsGroup}`, path]);
  if (volume.persistentVolumeClaim) await run(["install", "-d", "-m", "700", `${path}/lost+found`]);
  for (const source of volume.projected?.sources ?? [volume]) {
    for (const [name, text] of Object.entries(await filesOf(api, pod, source))) {
      await Deno.writeTextFile(`${path}/${name}`, text, { mode: source.secret?.defaultMode });
    }
  }
}
