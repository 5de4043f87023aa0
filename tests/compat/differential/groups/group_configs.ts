/** Group configs (resource type GROUP): their effects, and how ListConfigResources lists groups. */
import { ListGroups } from "../../../../protocol/messages/16_list_groups.ts";
import { DescribeConfigs } from "../../../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/messages/44_incremental_alter_configs.ts";
import { ConsumerGroupHeartbeat } from "../../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { ListConfigResources } from "../../../../protocol/messages/74_list_config_resources.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { joinAndSyncAlone } from "./classic_member.ts";
import { ConsumerMember, describe } from "./consumer_member.ts";
import { LATEST } from "./levels.ts";

/** Kafka's ConfigResource type and AlterConfigOp types. */
const GROUP = 32;
const SET = 0;
const DELETE = 1;

/** The heartbeat interval of both brokers, which is Kafka's default. */
const INTERVAL_MS = 5_000;

/** Sets group configs. A null value deletes the config. */
export async function configure(
  client: ScenarioClient,
  label: string,
  groupId: string,
  configs: Readonly<Record<string, string | null>>,
): Promise<void> {
  await client.send(label, IncrementalAlterConfigs, {
    resources: [{
      resourceType: GROUP,
      resourceName: groupId,
      configs: Object.entries(configs).map(([name, value]) => ({
        name,
        configOperation: value === null ? DELETE : SET,
        value,
      })),
    }],
  });
}

/**
 * Waits until the coordinator applies a group's heartbeat interval, and thus the configs changed
 * with it.
 */
export function untilInterval(member: ConsumerMember, expected: number): Promise<unknown> {
  const { client, groupId, memberId, memberEpoch, defaults: { instanceId = null } } = member;
  return client.until(
    `heartbeats every ${expected} ms`,
    ConsumerGroupHeartbeat,
    { groupId, memberId, memberEpoch, instanceId },
    ({ heartbeatIntervalMs }) => heartbeatIntervalMs === expected,
    { as: member.name },
  );
}

async function effects(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("group");
  const one = new ConsumerMember(client, "one", groupId);
  const described = (label: string) =>
    client.sendAllVersions(label, DescribeConfigs, {
      resources: [{
        resourceType: GROUP,
        resourceName: groupId,
        configurationKeys: [
          "consumer.heartbeat.interval.ms",
          "consumer.session.timeout.ms",
          "consumer.assignment.interval.ms",
        ],
      }],
      includeSynonyms: true,
    }, { from: 1 });
  const listed = async (label: string) => {
    for (const resourceTypes of [[], [GROUP], [2], [GROUP, 16]]) {
      await client.send(`${label}: types ${resourceTypes}`, ListConfigResources, { resourceTypes });
    }
  };
  await described("before the group exists");
  await listed("before the group exists");
  await one.join("join");
  await described("without configs");
  await listed("without configs");
  const interval = { "consumer.heartbeat.interval.ms": "7000" };
  await configure(client, "set", groupId, {
    ...interval,
    "consumer.session.timeout.ms": "46000",
  });
  await untilInterval(one, 7_000);
  await described("with configs");
  await listed("with configs");
  await configure(client, "one out of bounds", groupId, {
    "consumer.heartbeat.interval.ms": "499",
    "consumer.session.timeout.ms": "47000",
  });
  await configure(client, "longer than the session", groupId, {
    "consumer.heartbeat.interval.ms": "15000",
    "consumer.session.timeout.ms": "15000",
  });
  await one.heartbeat("the member is unaffected");
  await one.leave("leave");
  await listed("configs of an empty group");
  await one.join("join again");
  await configure(client, "delete configs", groupId, {
    "consumer.heartbeat.interval.ms": null,
    "consumer.session.timeout.ms": null,
  });
  await untilInterval(one, INTERVAL_MS);
  await described("final state");
  const classic = await joinAndSyncAlone(client, "classic", client.unique("classic"));
  await configure(client, "configs of a classic group", classic.groupId, interval);
  await classic.heartbeat("classic member heartbeat");
}

/** A group stays in the Assigning state until its assignment interval has elapsed. */
async function assigning(client: ScenarioClient): Promise<void> {
  const groupId = client.unique("assigning");
  const one = new ConsumerMember(client, "one", groupId);
  const two = new ConsumerMember(client, "two", groupId);
  await one.join("one joins");
  await configure(client, "wait between assignments", groupId, {
    "consumer.heartbeat.interval.ms": "6000",
    "consumer.assignment.interval.ms": "15000",
  });
  await untilInterval(one, 6_000);
  await two.join("two joins");
  await describe(client, "described", groupId);
  await one.heartbeat("one's assignment is unchanged");
  await two.heartbeat("two has no assignment");
  const other = client.unique("reconciling");
  await new ConsumerMember(client, "three", other).join("three joins");
  await new ConsumerMember(client, "four", other).join("four joins");
  await new ConsumerMember(client, "five", client.unique("stable")).join("five joins");
  await joinAndSyncAlone(client, "classic", client.unique("classic"));
  await client.sendAllVersions("all", ListGroups, {});
  for (const statesFilter of [["Assigning"], ["reconciling"], ["Stable"], ["Assigning", "Empty"]]) {
    await client.sendAllVersions(`states ${statesFilter}`, ListGroups, { statesFilter }, {
      from: 4,
    });
    for (const typesFilter of [["consumer"], ["Consumer", "share"], ["classic"]]) {
      const body = { statesFilter, typesFilter };
      await client.send(`states ${statesFilter}, types ${typesFilter}`, ListGroups, body);
    }
  }
  await configure(client, "disable the assignment interval", groupId, {
    "consumer.heartbeat.interval.ms": null,
    "consumer.assignment.interval.ms": "0",
  });
  await untilInterval(one, INTERVAL_MS);
  await one.heartbeat("one must revoke half");
  await describe(client, "final describe", groupId);
}

export const GROUP_CONFIGS: readonly Scenario[] = [
  { title: "group configs", levels: LATEST, run: effects },
  { title: "assigning", levels: LATEST, run: assigning },
];
