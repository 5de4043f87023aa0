/**
 * Keys that Kafka's authorizer and JAAS read although `KafkaConfig` does not declare them, and the
 * initial users of a cluster.
 */
import { boolean, type ConfigKeys, password, string } from "../define.ts";

export const AUTHORIZER_KEY = "authorizer.class.name";

/** The class name of Kafka's authorizer, which selects Takhin's built-in equivalent. */
export const AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/** Validates `User:a;User:b`. Commas are part of a name, as in a certificate subject. */
function superUsersProblem(text: string): string | null {
  const users = text.split(";").map((each) => each.trim()).filter((each) => each !== "");
  const invalid = users.find((each) => !/^[^:]+:./.test(each));
  if (invalid !== undefined) return `"${invalid}" is not a valid principal; expected User:name`;
  const joined = users.find((each) => /,\s*User:/.test(each));
  if (joined === undefined) return null;
  return `"${joined}" would be a single principal; separate principals with semicolons`;
}

export const AUTHORIZER_CONFIGS = {
  "super.users": string("", {
    doc: 'Semicolon-separated principals that bypass ACL checks, such as "User:admin".',
    internal: true,
    check: superUsersProblem,
  }),
  "allow.everyone.if.no.acl.found": boolean(false, {
    doc: "Whether all principals can access a resource that has no ACLs.",
    internal: true,
  }),
  "java.security.auth.login.config": string(null, {
    doc: "JAAS file for listeners without sasl.jaas.config. Listeners use the section " +
      "LISTENER.KafkaServer or KafkaServer, and CLI commands use KafkaClient.",
    internal: true,
    isPath: true,
  }),
  "initial.users": password(null, {
    doc: "SCRAM users to create in a new cluster, as semicolon-separated NAME:PASSWORD pairs. " +
      "Ignored if the cluster already exists.",
    internal: true,
    check: (text) =>
      text.split(";").every((each) => /^\s*([^:\s]+:\s*\S.*)?$/s.test(each))
        ? null
        : "expected NAME:PASSWORD, with a password that is not blank",
  }),
} as const satisfies ConfigKeys;
