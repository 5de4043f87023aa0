/**
 * Online migration between the group protocols (KIP-848). A classic group is upgraded when the
 * first consumer protocol member joins, and downgraded when the last one leaves, subject to
 * `group.consumer.migration.policy`.
 */
import type { ClassicGroups } from "../classic/classic_groups.ts";
import type { ConsumerGroups } from "../consumer/consumer_groups.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { ClassicJoinHandler } from "./classic_joins.ts";
import { ClassicMembers } from "./classic_members.ts";
import { Downgrades } from "./downgrade.ts";
import { Upgrades } from "./upgrade.ts";

/** Wires up migration between the classic and consumer groups of one shard. */
export function connectProtocols(
  environment: GroupEnvironment,
  classic: ClassicGroups,
  consumer: ConsumerGroups,
): void {
  const upgrades = new Upgrades(environment, consumer);
  const downgrades = new Downgrades(environment, classic);
  const joins = new ClassicJoinHandler(environment, consumer, downgrades);
  classic.consumerGroups = new ClassicMembers(environment, consumer.fencing, joins);
  consumer.migration = {
    upgrade: (group, records) => upgrades.upgrade(group, records),
    downgrade: (group, leaving) => downgrades.downgradeAfterLeave(group, leaving),
  };
}
