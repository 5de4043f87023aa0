/** The certificates and passwords of the tested installation. */
import { altNames, authority, certificate } from "../../lib/testing/certificates.ts";
import { NODE_IP } from "./control_plane.ts";

export const POD_DOMAIN = "takhin-pods.streaming.svc.cluster.local";

/** The passwords contain characters that are syntax in YAML, in a shell or in a list. */
export const USERS = { node: "n$de'#:=&*", admin: "a$(x):`x`,%s", app: "app-password" } as const;

export class Certificates {
  private readonly ca = authority({ name: "Takhin CA" });

  /** Returns the contents of the TLS Secret, with a new certificate. */
  issue(name: string): Record<string, string> {
    const extensions = [altNames(POD_DOMAIN, `*.${POD_DOMAIN}`, NODE_IP)];
    const { key, pem } = certificate({ name, issuer: this.ca, extensions });
    return { "tls.key": key, "tls.crt": pem, "ca.crt": this.ca.pem };
  }
}
