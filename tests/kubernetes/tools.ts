/** The programs that the Helm chart's tests run. */
import { CondaPackage } from "../support/conda_package.ts";
import { PROJECT } from "../support/processes/spawn.ts";

export const CHART = `${PROJECT}deploy/helm/takhin`;

const KUBERNETES_VERSION = "1.34.3";

export const HELM: CondaPackage = new CondaPackage("kubernetes-helm", "4.2.0");
export const KUBECTL: CondaPackage = new CondaPackage("kubernetes-client", KUBERNETES_VERSION);
export const SERVER: CondaPackage = new CondaPackage("kubernetes-server", KUBERNETES_VERSION);
export const NODE: CondaPackage = new CondaPackage("kubernetes-node", KUBERNETES_VERSION);
export const ETCD: CondaPackage = new CondaPackage("etcd", "3.4.16");
export const COREDNS: CondaPackage = new CondaPackage("coredns", "1.8.4");
export const CNI_PLUGINS: CondaPackage = new CondaPackage("cni-plugins", "1.3.0");
