/** The objects that exist before the chart is installed. */
import { altNames, authority, certificate } from "../../lib/testing/certificates.ts";
import { type ControlPlane, NAMESPACE } from "./control_plane.ts";
import { GATEWAY } from "./network.ts";

export const ZONE_LABEL = "topology.kubernetes.io/zone";
export const POD_DOMAIN = `takhin-pods.${NAMESPACE}.svc.cluster.local`;
/** The passwords contain characters that are syntax in YAML, in a shell or in a list. */
export const USERS = { node: "n$de'#:=&*", admin: "a$(x):`x`,%s", app: "app-password" } as const;

const ZONES = ["a", "a", "b", "c"];
const CA = authority({ name: "Takhin CA" });

/** The contents of the TLS Secret, with a new certificate. */
export function tlsFiles(name: string): Record<string, string> {
  const extensions = [altNames(POD_DOMAIN, `*.${POD_DOMAIN}`, "localhost", GATEWAY)];
  const { key, pem } = certificate({ name, issuer: CA, extensions });
  return { "tls.key": key, "tls.crt": pem, "ca.crt": CA.pem };
}

export async function createFixtures(api: ControlPlane): Promise<void> {
  const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
  await api.request("POST", "/api/v1/namespaces", { metadata: { name: NAMESPACE, labels } });
  for (const [index, zone] of ZONES.entries()) {
    const name = `machine-${index}`;
    const labels = { "kubernetes.io/hostname": name, [ZONE_LABEL]: zone };
    const capacity = { cpu: "8", memory: "16Gi", pods: "10" };
    await api.request("POST", "/api/v1/nodes", {
      metadata: { name, labels, annotations: { [ZONE_LABEL]: "not-a-label" } },
      status: { capacity, allocatable: capacity },
    });
    await api.request("POST", "/api/v1/persistentvolumes", {
      metadata: { name: `volume-${index}` },
      spec: {
        capacity: { storage: "20Gi" },
        accessModes: ["ReadWriteOnce"],
        hostPath: { path: "/unused" },
      },
    });
  }
  for (const [name, stringData] of Object.entries({ tls: tlsFiles("first"), users: USERS })) {
    await api.request("POST", "secrets", { metadata: { name }, stringData });
  }
}
