/** Finds the JAAS login module of a mechanism, in `sasl.jaas.config` or in the JAAS file. */
import type { ListenerConfig } from "../../config/listener_config.ts";
import { LOGIN_MODULES } from "../../config/security/sasl_classes.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import { type JaasModule, parseJaasFile, parseJaasModule } from "../jaas_config.ts";
import { decodeTextLeniently } from "../../lib/text/text_encoding.ts";

const FILE = "java.security.auth.login.config";

/** The package may be omitted, but a class from a different package never matches. */
const isOneOf = ({ module }: JaasModule, classes: readonly string[]): boolean =>
  classes.some((name) => name === module || name.split(".").at(-1) === module);

/** Searches the sections that Kafka searches. Returns null if there is no module for the mechanism. */
function moduleInFile(
  config: ListenerConfig,
  mechanism: string,
  files: FileSystem,
): JaasModule | null {
  const path = config.text(FILE);
  if (path === null) return null;
  const reject = (problem: string): never => config.reject(FILE, `cannot use ${path}: ${problem}`);
  let sections: Map<string, JaasModule[]>;
  try {
    sections = parseJaasFile(decodeTextLeniently(files.readFile(path)));
  } catch (error) {
    return reject((error as Error).message);
  }
  const { listener } = config;
  const names = listener === null ? ["KafkaClient"] : [`${listener}.KafkaServer`, "KafkaServer"];
  // SCRAM users are in the metadata, so the server's choice of a SCRAM module cannot restrict anything.
  const restricts = !mechanism.startsWith("SCRAM");
  const name = names.find((each) => {
    if (sections.has(each)) return true;
    const miscased = [...sections.keys()].find((key) => key.toLowerCase() === each.toLowerCase());
    if (miscased !== undefined && restricts) {
      reject(`section ${miscased} would be ignored; rename it to ${each}`);
    }
    return false;
  });
  if (name === undefined) return null;
  const section = sections.get(name)!;
  const unsupported = section.find((each) => !isOneOf(each, Object.values(LOGIN_MODULES).flat()));
  if (unsupported !== undefined) {
    reject(`login module ${unsupported.module} in section ${name} is not built in; remove it`);
  }
  const [module, ...others] = section.filter((each) => isOneOf(each, LOGIN_MODULES[mechanism]));
  if (module === undefined) return null;
  if (others.length > 0 && restricts) {
    reject(`section ${name} has ${module.module} more than once; merge them`);
  }
  for (const [option, value] of module.options) {
    // Java would substitute a system property. Taken literally, the placeholder would be the password.
    if (/\$\{[^}]*\}/.test(value)) {
      reject(`option ${option} has a \${...} placeholder, which is not expanded; write the value`);
    }
  }
  return module;
}

/** Returns null if no module is configured. Throws `ConfigError`. */
export function jaasModule(
  config: ListenerConfig,
  mechanism: string,
  files: FileSystem,
): JaasModule | null {
  const reject = (problem: string): never => config.reject("sasl.jaas.config", problem);
  if (!Object.hasOwn(LOGIN_MODULES, mechanism)) {
    const key = config.listener === null ? "sasl.jaas.config" : "sasl.enabled.mechanisms";
    const supported = Object.keys(LOGIN_MODULES).join(", ");
    config.reject(key, `${mechanism} is not built in; use one of ${supported}`);
  }
  const text = config.prefixedValue("sasl.jaas.config");
  if (text === null) return moduleInFile(config, mechanism, files);
  let module: JaasModule;
  try {
    module = parseJaasModule(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return reject(error.message);
  }
  const classes = LOGIN_MODULES[mechanism];
  if (!isOneOf(module, classes)) {
    reject(`${module.module} is not built in; for ${mechanism} use ${classes[0]}`);
  }
  return module;
}
