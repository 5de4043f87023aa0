/** A bridge with one network namespace per pod, and a hosts file in place of the cluster's DNS. */
import { run } from "./tools.ts";

const BRIDGE = "takhin-k8s";
const SUBNET = "10.78.0";
/** The address of the host, and so of the API server. */
export const GATEWAY = `${SUBNET}.1`;

export interface PodNetwork extends AsyncDisposable {
  readonly namespace: string;
  readonly address: string;
}

const ip = (command: string) => run(["ip", ...command.split(" ")]);

export class Network implements AsyncDisposable {
  private readonly addresses = new Map<string, string>();
  private lastHost = 1;

  private constructor(readonly hostsFile: string) {}

  static async create(hostsFile: string): Promise<Network> {
    await ip(`link add ${BRIDGE} up type bridge`);
    await ip(`address add ${GATEWAY}/24 dev ${BRIDGE}`);
    const network = new Network(hostsFile);
    network.writeHosts();
    return network;
  }

  /** Every pod gets a new address, as in Kubernetes, so peers must resolve its name again. */
  async attach(names: string): Promise<PodNetwork> {
    const host = ++this.lastHost;
    const [namespace, address] = [`${BRIDGE}-${host}`, `${SUBNET}.${host}`];
    await ip(`netns add ${namespace}`);
    await ip(`link add ${namespace} up master ${BRIDGE} type veth peer eth0 netns ${namespace}`);
    await ip(`-n ${namespace} address add ${address}/24 dev eth0`);
    await ip(`-n ${namespace} link set eth0 up`);
    await ip(`-n ${namespace} link set lo up`);
    this.addresses.set(address, names);
    this.writeHosts();
    const detach = async () => {
      this.addresses.delete(address);
      this.writeHosts();
      await ip(`link delete ${namespace}`);
      await ip(`netns delete ${namespace}`);
    };
    return { namespace, address, [Symbol.asyncDispose]: detach };
  }

  /** Writes in place, because the containers have mounted this inode. */
  private writeHosts(): void {
    const lines = [["127.0.0.1", "localhost"], ...this.addresses].map((each) => each.join(" "));
    Deno.writeTextFileSync(this.hostsFile, `${lines.join("\n")}\n`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await ip(`link delete ${BRIDGE}`);
  }
}
