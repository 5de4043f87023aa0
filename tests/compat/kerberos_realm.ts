/** A Kerberos realm stored in a directory, with an MIT KDC on a loopback port. */
import { joinPath } from "../../lib/fs/files.ts";
import { freePort, HOST } from "../support/processes/ports.ts";
import { mustRun } from "../support/processes/run.ts";
import { RunningProgram } from "../support/processes/running_program.ts";

export const REALM = "COMPAT.TEST";

const PROGRAMS = "/usr/sbin";

function configuration(directory: string, address: string): string {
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
    database_name = ${joinPath(directory, "principals")}
    key_stash_file = ${joinPath(directory, "stash")}
  }
[logging]
  kdc = STDERR
`;
}

export class KerberosRealm implements AsyncDisposable {
  private constructor(
    private readonly directory: string,
    /** The path of `krb5.conf`. */
    readonly config: string,
    private readonly kdc: RunningProgram,
  ) {}

  /** `directory` must be empty. */
  static async start(directory: string, principals: readonly string[]): Promise<KerberosRealm> {
    const config = joinPath(directory, "krb5.conf");
    await Deno.writeTextFile(config, configuration(directory, `${HOST}:${freePort()}`));
    const options = { env: { KRB5_CONFIG: config, KRB5_KDC_PROFILE: config } };
    const admin = (...args: string[]) => mustRun([`${PROGRAMS}/kadmin.local`, ...args], options);
    await mustRun([`${PROGRAMS}/kdb5_util`, "create", "-s", "-P", crypto.randomUUID()], options);
    for (const principal of principals) {
      await admin("addprinc", "-randkey", principal);
      await admin("ktadd", "-k", keytab(directory, principal), principal);
    }
    const kdc = await new RunningProgram("the KDC", [`${PROGRAMS}/krb5kdc`, "-n"], {
      ...options,
      logPath: joinPath(directory, "kdc.log"),
    }).ready(/commencing operation/);
    return new KerberosRealm(directory, config, kdc);
  }

  keytabOf(principal: string): string {
    return keytab(this.directory, principal);
  }

  /** Generates a new key, which the KDC uses immediately, and appends it to the principal's keytab. */
  async rotateKey(principal: string): Promise<void> {
    const command = [
      `${PROGRAMS}/kadmin.local`,
      "ktadd",
      "-k",
      this.keytabOf(principal),
      principal,
    ];
    await mustRun(command, { env: { KRB5_CONFIG: this.config, KRB5_KDC_PROFILE: this.config } });
  }

  /**
   * Returns the environment variables with which a client finds the realm and obtains the
   * principal's tickets.
   */
  environmentOf(principal: string): Record<string, string> {
    return {
      KRB5_CONFIG: this.config,
      KRB5_CLIENT_KTNAME: this.keytabOf(principal),
      KRB5CCNAME: "MEMORY:tickets",
      JAVA_TOOL_OPTIONS: `-Djava.security.krb5.conf=${this.config}`,
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kdc.kill();
  }
}

function keytab(directory: string, principal: string): string {
  return joinPath(directory, `${principal.replace("/", "-")}.keytab`);
}
