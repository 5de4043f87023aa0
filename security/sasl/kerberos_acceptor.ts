/**
 * The Kerberos settings of a listener: the node's keytab, and the mapping from principals to users.
 */
import type { ListenerConfig } from "../../config/listener_config.ts";
import { acceptWithKeytab, defaultRealm, hasGssapi, useKeytab } from "../../lib/crypto/gssapi.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import { kerberosMapper } from "../kerberos_names.ts";
import type { SaslMechanism } from "../sasl_server_authenticator.ts";
import { gssapiExchange } from "./gssapi.ts";
import { keytabProblem, lastValidKeytab } from "./keytab.ts";

const RULES = "sasl.kerberos.principal.to.local.rules";

/** Throws `ConfigError`. */
export function kerberosAcceptor(
  config: ListenerConfig,
  options: ReadonlyMap<string, string>,
  files: FileSystem,
): Pick<SaslMechanism, "createExchange" | "warnings"> {
  const reject = (problem: string) => config.reject("sasl.jaas.config", problem);
  const keytab = options.get("keyTab");
  if (keytab === undefined) return reject('it must specify the keytab of the node: keyTab="FILE"');
  const principal = options.get("principal") ?? "*";
  const required = principal === "*" ? null : principal;
  const problem = keytabProblem(keytab, required, files);
  if (problem !== null) return reject(problem);
  if (!hasGssapi()) {
    config.reject(
      "sasl.enabled.mechanisms",
      "GSSAPI requires the system library libgssapi_krb5, and is unavailable on Windows and Intel macOS",
    );
  }
  if (!useKeytab(keytab)) {
    return reject("all listeners and KRB5_KTNAME must use the same keyTab");
  }
  const nodeRealm = principal.split("@").at(1);
  const realm = defaultRealm() ?? nodeRealm ?? null;
  const rules = config.list(RULES);
  const warnings: string[] = [];
  if (rules.includes("DEFAULT") && realm === null) {
    warnings.push(`the DEFAULT rule of ${RULES} matches no user; set default_realm in krb5.conf`);
  } else if (rules.includes("DEFAULT") && nodeRealm !== undefined && nodeRealm !== realm) {
    warnings.push(
      `the DEFAULT rule of ${RULES} maps users of the default realm ${realm}, not of the ` +
        `node's realm ${nodeRealm}; check default_realm in krb5.conf`,
    );
  }
  const service = principal === "*"
    ? null
    : nodeRealm === undefined && realm !== null
    ? `${principal}@${realm}`
    : principal;
  const reload = () => acceptWithKeytab(lastValidKeytab(keytab, config.listener!, required, files));
  reload();
  try {
    const userOf = kerberosMapper(rules, realm);
    const createExchange = () => {
      reload();
      return gssapiExchange(userOf, service);
    };
    return { createExchange, warnings };
  } catch (error) {
    return config.reject(RULES, (error as Error).message);
  }
}
