/** Changes configs, quotas and ACLs. Every acknowledged change must survive any failover. */
import { clientQuotaKey } from "../../../cluster/image/access.ts";
import {
  ConfigResourceType,
  configsOf,
  type MetadataImage,
} from "../../../cluster/image/metadata_image.ts";
import { CreateAcls } from "../../../protocol/messages/30_create_acls.ts";
import { DeleteAcls } from "../../../protocol/messages/31_delete_acls.ts";
import { AlterClientQuotas } from "../../../protocol/messages/49_alter_client_quotas.ts";
import type { AdminClient, Outcome } from "./admin_client.ts";

/** One value in the cluster metadata that a single client changes. Null means that it is not set. */
export interface Setting {
  readonly name: string;
  /** Returns a value that differs from the current one. */
  next(current: string | null): string | null;
  write(admin: AdminClient, value: string | null): Promise<Outcome<unknown>>;
  read(image: MetadataImage): string | null;
}

/** The configs accept values from here on, and such values do not affect the workload. */
const LARGE = 2_000_000_000;

const increment = (current: string | null): string => `${Number(current ?? LARGE) + 1}`;

const TOPIC_CONFIGS = ["max.message.bytes", "retention.bytes", "segment.ms", "delete.retention.ms"];
const BROKER_CONFIGS = ["message.max.bytes", "log.retention.bytes", "log.roll.ms"];

function configSetting(type: number, resource: string, key: string): Setting {
  return {
    name: `${key} of ${type === ConfigResourceType.TOPIC ? "topic" : "broker"} "${resource}"`,
    next: (current) => current !== null && Number(current) % 3 === 0 ? null : increment(current),
    write: (admin, value) => admin.alterConfig(type, resource, key, value),
    read: (image) => configsOf(image, type, resource).get(key) ?? null,
  };
}

/** Returns configs of the topics, of the cluster-wide default and of the brokers. */
export function configSettings(topics: readonly string[], brokers: readonly number[]): Setting[] {
  const { TOPIC, BROKER } = ConfigResourceType;
  return [
    ...topics.flatMap((topic) => TOPIC_CONFIGS.map((key) => configSetting(TOPIC, topic, key))),
    ...["", ...brokers].flatMap((id) =>
      BROKER_CONFIGS.map((key) => configSetting(BROKER, `${id}`, key))
    ),
  ];
}

function quotaSetting(clientId: string): Setting {
  const entity = [{ entityType: "client-id", entityName: clientId }];
  const key = "producer_byte_rate";
  return {
    name: `the quota of ${clientId}`,
    next: (current) => current === null ? increment(current) : null,
    write: (admin, value) =>
      admin.request(
        AlterClientQuotas,
        1,
        { entries: [{ entity, ops: [{ key, value: Number(value), remove: value === null }] }] },
        ({ entries }) => entries[0].errorCode,
      ),
    read: (image) =>
      image.clientQuotas.get(clientQuotaKey(entity))?.values.get(key)?.toString() ?? null,
  };
}

/** Kafka's codes for allowing reads of a topic with a literal name. */
const ALLOW_READ = { resourceType: 2, resourcePatternType: 3, operation: 3, permissionType: 3 };

function aclSetting(resourceName: string): Setting {
  const { resourceType, resourcePatternType, operation, permissionType } = ALLOW_READ;
  const creations = [{ ...ALLOW_READ, resourceName, principal: "User:reader", host: "*" }];
  const filters = [{
    resourceTypeFilter: resourceType,
    resourceNameFilter: resourceName,
    patternTypeFilter: resourcePatternType,
    principalFilter: null,
    hostFilter: null,
    operation,
    permissionType,
  }];
  return {
    name: `the ACL of ${resourceName}`,
    next: (current) => current === null ? "allow" : null,
    write: (admin, value) =>
      value === null
        ? admin.request(DeleteAcls, 3, { filters }, (done) => done.filterResults[0].errorCode)
        : admin.request(CreateAcls, 3, { creations }, (done) => done.results[0].errorCode),
    read: (image) =>
      image.acls.values().some((acl) => acl.resourceName === resourceName) ? "allow" : null,
  };
}

export class SettingsClient {
  private readonly acknowledged = new Map<Setting, string | null>();
  private created = 0;

  /** @param changeable The settings that only this client changes. It adds quotas and ACLs. */
  constructor(
    private readonly admin: AdminClient,
    private readonly name: string,
    private readonly changeable: Setting[],
  ) {}

  async run(isDone: () => boolean): Promise<void> {
    const { admin, admin: { client }, changeable, acknowledged } = this;
    while (!isDone()) {
      if (changeable.length === 0 || client.sim.chance(30)) {
        const create = client.sim.pick([quotaSetting, aclSetting]);
        changeable.push(create(`${this.name}-${this.created++}`));
      }
      const setting = client.sim.pick(changeable);
      const value = setting.next(acknowledged.get(setting) ?? null);
      const { wasRetried } = await setting.write(admin, value);
      acknowledged.set(setting, value);
      // A failed attempt could still arrive and overwrite a later value, so this value is final.
      if (wasRetried) changeable.splice(changeable.indexOf(setting), 1);
      await client.think();
    }
  }

  /** Checks the metadata of a node that has caught up. */
  check(nodeId: number, image: MetadataImage): void {
    for (const [setting, value] of this.acknowledged) {
      const found = setting.read(image);
      if (found === value) continue;
      this.admin.client.sim.fail(
        `${setting.name} was acknowledged as ${value}, but node ${nodeId} has ${found}`,
      );
    }
  }
}
