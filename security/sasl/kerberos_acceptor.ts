/** The Kerberos settings of a listener: the node's key, and the mapping from principals to users. */
import type { ListenerConfig } from "../../config/listener_config.ts";
import { defaultRealm, hasGssapi, useKeytab } from "../../lib/crypto/gssapi.ts";
import { kerberosMapper } from "../kerberos_names.ts";
import type { LoginMechanism } from "../login.ts";
import { gssapiExchange } from "./gssapi.ts";

const RULES = "sasl.kerberos.principal.to.local.rules";

/** Throws `ConfigError`. */
export function kerberosAcceptor(
  config: ListenerConfig,
  options: ReadonlyMap<string, string>,
): Pick<LoginMechanism, "begin" | "warnings"> {
  const refuse = (problem: string) => config.refuse("sasl.jaas.config", problem);
  if (!hasGssapi()) {
    config.refuse("sasl.enabled.mechanisms", "GSSAPI needs the system's library libgssapi_krb5");
  }
  const keytab = options.get("keyTab");
  if (keytab === undefined) return refuse('it must name the key of the node: keyTab="FILE"');
  if (!useKeytab(keytab)) {
    return refuse("all listeners, and KRB5_KTNAME, must name the same keyTab");
  }
  const principal = options.get("principal") ?? "*";
  const ownRealm = principal.split("@").at(1);
  const realm = defaultRealm() ?? ownRealm ?? null;
  const rules = config.list(RULES);
  const warnings: string[] = [];
  if (rules.includes("DEFAULT") && realm === null) {
    warnings.push(`the DEFAULT rule of ${RULES} matches no user; set default_realm in krb5.conf`);
  } else if (rules.includes("DEFAULT") && ownRealm !== undefined && ownRealm !== realm) {
    warnings.push(
      `the DEFAULT rule of ${RULES} maps users of the default realm ${realm}, not of the ` +
        `node's realm ${ownRealm}; check default_realm in krb5.conf`,
    );
  }
  const service = principal === "*"
    ? null
    : ownRealm === undefined && realm !== null
    ? `${principal}@${realm}`
    : principal;
  try {
    const userOf = kerberosMapper(rules, realm);
    return { begin: () => gssapiExchange(userOf, service), warnings };
  } catch (error) {
    return config.refuse(RULES, (error as Error).message);
  }
}
