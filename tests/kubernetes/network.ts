/** A bridge with one network namespace per pod, and a hosts file in place of the cluster's DNS. */
import { type Host, NamespaceNetwork } from "../support/network/namespace_network.ts";

const SUBNET = "10.78.0";
/** The address of the host, and so of the API server. */
export const GATEWAY = `${SUBNET}.1`;

export class Network implements AsyncDisposable {
  private readonly addresses = new Map<string, string>();

  private constructor(private readonly hosts: NamespaceNetwork, readonly hostsFile: string) {}

  static async create(hostsFile: string): Promise<Network> {
    const network = new Network(await NamespaceNetwork.create(SUBNET), hostsFile);
    await network.hosts.connectCaller();
    network.writeHosts();
    return network;
  }

  /** Every pod gets a new address, as in Kubernetes, so peers must resolve its name again. */
  async attach(names: string): Promise<Host> {
    const host = await this.hosts.addHost();
    this.addresses.set(host.address, names);
    this.writeHosts();
    const detach = async () => {
      this.addresses.delete(host.address);
      this.writeHosts();
      await host[Symbol.asyncDispose]();
    };
    return { ...host, [Symbol.asyncDispose]: detach };
  }

  /** Writes in place, because the containers have mounted this inode. */
  private writeHosts(): void {
    const lines = [["127.0.0.1", "localhost"], ...this.addresses].map((each) => each.join(" "));
    Deno.writeTextFileSync(this.hostsFile, `${lines.join("\n")}\n`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.hosts[Symbol.asyncDispose]();
  }
}
