import { BROKER_CONFIGS } from "../../../config/broker/mod.ts";
import type { ConfigKey } from "../../../config/define.ts";
import { GROUP_CONFIGS } from "../../../config/group_configs.ts";
import { canonicalValue, ConfigError } from "../../../config/parse.ts";
import { replaceReferences } from "../../../config/provider_references.ts";
import { TOPIC_CONFIGS } from "../../../config/topic/topic_configs.ts";
import { parseMask } from "../../../config/mask_fields.ts";
import { InvalidValue, parseList } from "../../../connect/config/config_def.ts";
import { dateFormatter } from "../../../connect/config/java_date_format.ts";
import { dateParser } from "../../../connect/config/java_date_parser.ts";
import { JavaPattern } from "../../../connect/config/java_pattern.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { PathError } from "../../../lib/text/json_path.ts";
import { parseProperties } from "../../../lib/text/properties.ts";
import { parseBytes, parseDurationMs } from "../../../lib/text/units.ts";
import { aclHostProblem } from "../../../security/acl_host.ts";
import { nameMapper } from "../../../security/certificate_names.ts";
import { parseJaasFile } from "../../../security/jaas_config.ts";
import { kerberosMapper } from "../../../security/kerberos_names.ts";
import { KIB, MIB, type Target } from "../harness.ts";

const DATE_PATTERN = "EEE yyyy-MMM-dd'T'HH:mm:ss.SSS Z";

/** One key for each type and each validator. */
const KEYS = new Map(
  Object.entries<ConfigKey>({ ...BROKER_CONFIGS, ...TOPIC_CONFIGS, ...GROUP_CONFIGS })
    .map(([name, key]) => [key.check ?? key.type, { name, key }]),
);

function validateForEveryKey(value: string): void {
  for (const { name, key } of KEYS.values()) {
    try {
      canonicalValue(name, key, value);
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
    }
  }
}

export const CONFIG_TARGETS: readonly Target[] = [{
  name: "config value",
  parse: validateForEveryKey,
  errors: [],
  samples: [
    "-1.5e3",
    "0:1, 2:3",
    "https://a.example:80/b?c=d",
    "1@[::1]:9093",
    "User:a;192.0.2.0/24",
  ],
  regressions: [["⟦1⟧!", 512 * KIB], ["a⟦ ⟧b", 512 * KIB]],
}, {
  name: "provider reference",
  parse: (input) => replaceReferences(input, ({ key }) => key),
  errors: [],
  samples: ["a⟦${file:/b:c}⟧${env:D}${e}"],
  regressions: [["${a:b}⟦${a:⟧", 2 * MIB]],
}, {
  name: "ACL host",
  parse: aclHostProblem,
  errors: [],
  samples: ["192.0.2.0/24", "2001:db8::/32"],
}, {
  name: "Kerberos mapping rule",
  parse: (input) => kerberosMapper([input], "A"),
  errors: [SyntaxError],
  samples: ["RULE:[2:$1@$0](.*@A)s/@.*//g/L", "DEFAULT"],
}, {
  name: "Java pattern",
  // The runtime compiles a pattern at its first use, and may reject it only then.
  parse: (input) => new JavaPattern(input).matches(""),
  errors: [InvalidValue],
  samples: [
    "x(?<n>a|b)\\k<n>\\1(?i:[^a-z&&[\\d\\p{L}]]{1,3}+)(?<!c)(?>\\h*?)\\Q.\\E\\x{41}\\u0041\\07$",
    "x⟦(⟧a⟦)⟧",
    "x⟦a⟧",
    "x⟦(a)b?⟧",
    "x⟦(a)|x⟧",
    "x⟦(?<n⓪>a)\\k<n⓪>⟧",
  ],
  regressions: [["⟦a⟧", 64 * KIB]],
}, {
  name: "Java replacement",
  parse: (input) => new JavaPattern("(?<n>a)(b)").replacer(input)("ab"),
  errors: [InvalidValue],
  samples: ["x$0${n}\\$$⟦1⟧"],
  regressions: [["$⟦1⟧", 2 * MIB]],
}, {
  name: "principal mapping rules",
  parse: nameMapper,
  errors: [SyntaxError],
  samples: ["RULE:^CN=(.*?),OU=a\\/b$/$1/L,⟦ ⟧DEFAULT"],
}, {
  name: "date pattern",
  parse: (input) => dateFormatter(input)(0),
  errors: [InvalidValue],
  samples: [DATE_PATTERN, "'a⟦''⟧b' XXX"],
}, {
  name: "date",
  parse: dateParser(DATE_PATTERN, new ManualClock()),
  errors: [],
  samples: ["Tue 2024-Jan-02T03:04:05.006 +0100"],
}, {
  name: "properties file",
  parse: parseProperties,
  errors: [SyntaxError],
  samples: ["# a\r\nb\\ c = d\\u0041\\\n  e\nf:g\n"],
  regressions: [["a=⟦\\⟧b", MIB], ["a=⟦bbbbbbbb\\\n⟧", 2 * MIB]],
}, {
  name: "JAAS file",
  parse: parseJaasFile,
  errors: [SyntaxError],
  samples: ['/* a */ S { b.C required ⟦k⓪=v ⟧d="e\\"\\101" f=\'g\'; }; // h'],
  regressions: [["⟦/*a\n⟧", 2 * MIB], ['⟦\\"⟧', MIB]],
}, {
  name: "masking rule",
  parse: parseMask,
  errors: [PathError],
  samples: ["orders*: $.a[0]['b c'][*]", "email"],
}, {
  name: "config list",
  parse: parseList,
  errors: [InvalidValue],
  samples: ["a , b⟦ ⟧c,d"],
}, {
  name: "duration or size",
  parse: (input) => [parseDurationMs(input), parseBytes(input)],
  errors: [],
  samples: ["⟦1⟧h30m", "1.5⟦ ⟧GiB"],
}];
