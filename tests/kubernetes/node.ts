/** Turns a guest into a Kubernetes node, with the kubelet, containerd, kube-proxy, CoreDNS and local volumes. */
import { basename, dirname } from "node:path";
import type { Guest } from "../guest/guest.ts";
import { freePort } from "../support/processes/ports.ts";
import { type ControlPlane, NODE_IP } from "./control_plane.ts";
import { importImages, SANDBOX_IMAGE } from "./images.ts";
import { CNI_PLUGINS, COREDNS, NODE } from "./tools.ts";

/** The API server connects to the kubelet by this name, and so reaches the forwarded port. */
const NODE_NAME = "localhost";

export const ZONE_LABEL = "topology.kubernetes.io/zone";
export const ZONE = "zone-a";

const DISK = "/opt/k8s";
const POD_RANGE = "10.244.0.0/24";

/** A released volume is not used again. */
const VOLUMES = Array.from({ length: 12 }, (_, index) => `volume-${index}`);

const PROGRAMS = [
  NODE.program("kubelet"),
  NODE.program("kube-proxy"),
  COREDNS.program("coredns"),
  ...["bridge", "host-local", "loopback"].map((name) => CNI_PLUGINS.program(name, "lib/cni")),
];

/** Periodic work is slowed down if the chart cannot notice it, because emulation makes it expensive. */
function configFiles(kubeletPort: number): Record<string, string> {
  return {
    "kubelet.json": JSON.stringify({
      apiVersion: "kubelet.config.k8s.io/v1beta1",
      kind: "KubeletConfiguration",
      authentication: { webhook: { enabled: false }, x509: { clientCAFile: "ca.crt" } },
      authorization: { mode: "AlwaysAllow" },
      tlsCertFile: "tls.crt",
      tlsPrivateKeyFile: "tls.key",
      port: kubeletPort,
      clusterDNS: [NODE_IP],
      clusterDomain: "cluster.local",
      resolvConf: "",
      nodeStatusUpdateFrequency: "30s",
      nodeLeaseDurationSeconds: 400,
      localStorageCapacityIsolation: false,
      runtimeRequestTimeout: "10m",
    }),
    "containerd.toml": `version = 2
      [plugins."io.containerd.grpc.v1.cri"]
      sandbox_image = "${SANDBOX_IMAGE}"
      cni = { bin_dir = "${DISK}/bin", conf_dir = "${DISK}/etc/cni" }`,
    "cni/pods.conflist": JSON.stringify({
      cniVersion: "1.0.0",
      name: "pods",
      plugins: [{
        type: "bridge",
        isDefaultGateway: true,
        hairpinMode: true,
        ipam: { type: "host-local", subnet: POD_RANGE },
      }],
    }),
    // Responses are cached for 30 seconds, as in many clusters. Programs on the node use the loopback address.
    "Corefile": `.:53 {
      bind ${NODE_IP} 127.0.0.1
      errors
      kubernetes cluster.local in-addr.arpa {
        kubeconfig kubeconfig
        ttl 30
      }
      cache 30
      loadbalance
    }`,
  };
}

function startScript(apiPort: number): string {
  const flags = `--kubeconfig=kubeconfig --hostname-override=${NODE_NAME}`;
  return `
    mkdir ${DISK} /srv/volumes && mount /dev/vdb ${DISK}
    (cd /srv/volumes && mkdir ${VOLUMES.join(" ")})
    modprobe br_netfilter
    sysctl -q net.ipv4.ip_forward=1
    cp ${DISK}/etc/containerd.toml /etc/containerd/config.toml
    systemctl start containerd
    ${importImages(DISK)}
    service() {
      systemd-run --unit="$1" --working-directory=${DISK}/etc -p Restart=always -p RestartSec=10 -E GOGC=300 \\
        ${DISK}/bin/"$@"
    }
    service kubelet ${flags} --config=kubelet.json --node-ip=${NODE_IP} --housekeeping-interval=60s \\
      --node-labels=${ZONE_LABEL}=${ZONE}
    service kube-proxy ${flags} --cluster-cidr=${POD_RANGE} --conntrack-max-per-core=0 --iptables-sync-period=10m
    service coredns
    systemd-run --unit=api-proxy --socket-property=ListenStream=${NODE_IP}:${apiPort} \\
      /usr/lib/systemd/systemd-socket-proxyd 127.0.0.1:${apiPort}`;
}

function storageObjects(): object[] {
  const storageClass = {
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    metadata: {
      name: "local",
      annotations: { "storageclass.kubernetes.io/is-default-class": "true" },
    },
    provisioner: "kubernetes.io/no-provisioner",
    allowVolumeExpansion: true,
  };
  const anyNode = { matchExpressions: [{ key: "kubernetes.io/hostname", operator: "Exists" }] };
  const volumes = VOLUMES.map((name) => ({
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name },
    spec: {
      storageClassName: "local",
      capacity: { storage: "100Gi" },
      accessModes: ["ReadWriteOnce"],
      local: { path: `/srv/volumes/${name}` },
      nodeAffinity: { required: { nodeSelectorTerms: [anyNode] } },
    },
  }));
  return [storageClass, ...volumes];
}

/** `disk` is the directory that already has the images. Resolves once the node is ready. */
export async function startNode(guest: Guest, api: ControlPlane, disk: string): Promise<void> {
  const kubeletPort = freePort();
  await Deno.mkdir(`${disk}/bin`);
  for (const path of PROGRAMS) await Deno.copyFile(path, `${disk}/bin/${basename(path)}`);
  for (const [name, text] of Object.entries({ ...api.credentials, ...configFiles(kubeletPort) })) {
    await Deno.mkdir(dirname(`${disk}/etc/${name}`), { recursive: true });
    await Deno.writeTextFile(`${disk}/etc/${name}`, text);
  }
  await guest.fillDisk(disk);
  await Promise.all([guest.boot(), api.start()]);
  await api.create(storageObjects());
  await guest.forward(kubeletPort, kubeletPort);
  await guest.reverse(api.port, api.port);
  await guest.shell(startScript(api.port));
  await api.waitForNode(NODE_NAME);
}
