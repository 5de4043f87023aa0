/** Puts a canary in every broker config that is declared as a password, and in the environment. */
import { BROKER_CONFIGS } from "../../../config/broker/mod.ts";
import { isMirrorKey } from "../../../config/mirror/keys.ts";
import { certificate } from "../../../lib/testing/certificates.ts";
import { plainJaas } from "../../support/credentials.ts";
import type { Configs } from "../../support/test_broker.ts";
import type { Canaries } from "./canaries.ts";

/** These reject credentials, or are given to clients. */
const PUBLIC_URLS = ["takhin.remote.url", "takhin.proxy.url"];

const VARIABLES = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"];

/** `server` is the `host:port` of every URL. */
export function staticSecrets(canaries: Canaries, server: string): Configs {
  const plant = (label: string) => canaries.plant("static secret", label);
  const configs: Record<string, string> = {};
  for (const [name, { type }] of Object.entries(BROKER_CONFIGS)) {
    if (isMirrorKey(name)) continue;
    if (type === "password") configs[name] = plant(name);
    else if (name.endsWith(".url") && !PUBLIC_URLS.includes(name)) {
      configs[name] = `https://user:${plant(name)}@${server}/?token=${plant(`query of ${name}`)}`;
    }
  }
  const { key, pem } = certificate({ name: "node" });
  canaries.register("static secret", "TLS key", key.split("\n")[2]);
  const commented = (name: string, text: string) => ({ [name]: `${plant(name)}\n${text}` });
  return {
    ...configs,
    ...commented("ssl.keystore.key", key),
    ...commented("ssl.keystore.certificate.chain", pem),
    ...commented("ssl.truststore.certificates", pem),
    "initial.users": `admin:${plant("initial.users")}`,
    "takhin.encryption.keys": `first=${btoa(plant("takhin.encryption.keys").padEnd(32))}`,
    "sasl.jaas.config": plainJaas({ unused: plant("sasl.jaas.config") }),
    "listener.name.sasl_plaintext.plain.sasl.jaas.config": plainJaas({ plain: plant("listener") }),
    "rsm.config.secret": plant("rsm.config.secret"),
  };
}

export function secretVariables(canaries: Canaries): Configs {
  return Object.fromEntries(VARIABLES.map((name) => [name, canaries.plant("static secret", name)]));
}
