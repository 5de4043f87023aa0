/** Warns about the source's broker settings that clients may depend on. A mirror copies none of them. */
import { brokerResource, readConfigs } from "../../admin/configs.ts";
import { nullOn, viaBroker } from "../../admin/requests.ts";
import { type CheckContext, localConfig } from "./findings.ts";

const isLower = (here: string, there: string): boolean => Number(here) < Number(there);

/** For each setting, whether the local value can fail a client that works with the source's. */
const IS_STRICTER: Readonly<Record<string, typeof isLower>> = {
  "transaction.max.timeout.ms": isLower,
  "transactional.id.expiration.ms": isLower,
  "offsets.retention.minutes": isLower,
  "offset.metadata.max.bytes": isLower,
  "group.min.session.timeout.ms": (here, there) => isLower(there, here),
  "group.max.session.timeout.ms": isLower,
  "auto.create.topics.enable": (here, there) => here === "false" && there === "true",
  "num.partitions": isLower,
  "message.max.bytes": isLower,
};

export async function checkBrokerSettings(context: CheckContext): Promise<void> {
  const { findings, source, sourceNodes: [node], local } = context;
  const warn = (message: string) => findings.warn("brokers", message);
  if (localConfig(local, "authorizer.class.name")) {
    warn(
      "Kafka hides allow.everyone.if.no.acl.found and super.users; if clients depend on them at " +
        "the source, create ACLs for those clients here, or use the same values",
    );
  }
  const keys = Object.keys(IS_STRICTER);
  const configs = await readConfigs(viaBroker(source, node), brokerResource(node.id), { keys })
    .catch(nullOn("CLUSTER_AUTHORIZATION_FAILED"));
  const unknown: string[] = [];
  for (const key of keys) {
    const there = configs?.find(({ name }) => name === key)?.value;
    const values = local.brokers.flatMap((broker) => broker.configs.get(key)?.value ?? []);
    if (!there) unknown.push(`${key}=${values[0]}`);
    const here = there && values.find((value) => IS_STRICTER[key](value, there));
    if (here) {
      warn(`${key} is ${there} at the source, but ${here} here; change it if clients depend on it`);
    }
  }
  if (unknown.length === 0) return;
  warn(
    "the source hides settings that clients may depend on; ask its administrator to compare " +
      `them with the values here: ${unknown.join(", ")}`,
  );
}
