/** A Kerberos realm in a folder, with MIT's key distribution center on a port of this machine. */
import { joinPath } from "../../lib/fs/files.ts";
import { freePort, HOST } from "./nodes.ts";
import { mustRun } from "./processes.ts";
import { RunningProgram } from "./running_program.ts";

export const REALM = "COMPAT.TEST";

const PROGRAMS = "/usr/sbin";

function configuration(folder: string, address: string): string {
  return `[libdefaults]
  default_realm = ${REALM}
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_canonicalize_hostname = false
  rdns = false
  udp_preference_limit = 1
[kdcdefaults]
  kdc_listen = ${address}
  kdc_tcp_listen = ${address}
[realms]
  ${REALM} = {
    kdc = ${address}
    database_name = ${joinPath(folder, "principals")}
    key_stash_file = ${joinPath(folder, "stash")}
  }
[logging]
  kdc = STDERR
`;
}

export class KerberosRealm implements AsyncDisposable {
  private constructor(
    private readonly folder: string,
    /** Its `krb5.conf`. */
    readonly config: string,
    private readonly center: RunningProgram,
  ) {}

  /** `folder` must be empty. */
  static async start(folder: string, principals: readonly string[]): Promise<KerberosRealm> {
    const config = joinPath(folder, "krb5.conf");
    await Deno.writeTextFile(config, configuration(folder, `${HOST}:${freePort()}`));
    const options = { env: { KRB5_CONFIG: config, KRB5_KDC_PROFILE: config } };
    const admin = (...args: string[]) => mustRun([`${PROGRAMS}/kadmin.local`, ...args], options);
    await mustRun([`${PROGRAMS}/kdb5_util`, "create", "-s", "-P", crypto.randomUUID()], options);
    for (const principal of principals) {
      await admin("addprinc", "-randkey", principal);
      await admin("ktadd", "-k", keytab(folder, principal), principal);
    }
    const center = await RunningProgram.start(
      "the key distribution center",
      joinPath(folder, "kdc.log"),
      [`${PROGRAMS}/krb5kdc`, "-n"],
      /commencing operation/,
      options,
    );
    return new KerberosRealm(folder, config, center);
  }

  keytabOf(principal: string): string {
    return keytab(this.folder, principal);
  }

  /** In which a client finds the realm, and gets the tickets of a principal by itself. */
  environmentOf(principal: string): Record<string, string> {
    return {
      KRB5_CONFIG: this.config,
      KRB5_CLIENT_KTNAME: this.keytabOf(principal),
      KRB5CCNAME: "MEMORY:tickets",
      JAVA_TOOL_OPTIONS: `-Djava.security.krb5.conf=${this.config}`,
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.center.kill();
  }
}

function keytab(folder: string, principal: string): string {
  return joinPath(folder, `${principal.replace("/", "-")}.keytab`);
}
