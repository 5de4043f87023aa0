import { useState } from "react";
import type { Cluster } from "../../../api/cluster.ts";
import type { NewTopic, TopicCreated } from "../../../api/topics.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { go, linkTo } from "../../router.ts";
import { counted, texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { TextField } from "../../ui/field.tsx";
import { say } from "../../ui/said.tsx";
import { type ConfigRow, ConfigRows, configValues } from "./config_rows.tsx";

const useText = texts({
  title: "New topic",
  name: "Name",
  nameHint: "Letters, digits, dots, dashes and underscores",
  partitions: "Partitions",
  partitionsHint:
    "Messages are in order within one. More of them let more consumers share the work.",
  replicas: "Copies",
  replicasHint: "Each on another node",
  byDefault: "default",
  create: "Create",
  plan: (name: string, partitions: number, copies: number) =>
    `Creates ${name} with ${counted(partitions, "partition")}, ` +
    `${counted(copies, "copy", "copies")} of each.`,
  created: (name: string) => `${name} is there.`,
}, {
  title: "新建主题",
  name: "名称",
  nameHint: "字母、数字、点、短横线和下划线",
  partitions: "分区数",
  partitionsHint: "同一分区内消息有序。分区越多，可分担工作的消费者越多。",
  replicas: "副本数",
  replicasHint: "每个副本在不同节点上",
  byDefault: "默认",
  create: "创建",
  plan: (name: string, partitions: number, copies: number) =>
    `创建 ${name}：${partitions} 个分区，每个 ${copies} 份副本。`,
  created: (name: string) => `${name} 已创建。`,
});

/** A whole number that was written; undefined where nothing was. */
function wholeNumber(text: string): number | undefined {
  return /^\d+$/.test(text.trim()) ? Number(text) : undefined;
}

function Preview({ topic }: { readonly topic: TopicCreated }) {
  const text = useText();
  const { name, partitions, replicationFactor, configs } = topic;
  return (
    <>
      <p>{text.plan(name, partitions, replicationFactor)}</p>
      {configs.map(({ name, value }) => <div key={name} className="mono">{name} = {value}</div>)}
    </>
  );
}

export function CreateTopic({ onClose }: { readonly onClose: () => void }) {
  const text = useText();
  const { data: cluster } = useResource<Cluster>("cluster");
  const brokerCount = cluster?.nodes.filter(({ isBroker }) => isBroker).length ?? 0;
  const [name, setName] = useState("");
  const [partitions, setPartitions] = useState("");
  const [replicas, setReplicas] = useState("");
  const [configs, setConfigs] = useState<readonly ConfigRow[]>([]);

  const body: NewTopic = {
    name: name.trim(),
    partitions: wholeNumber(partitions),
    replicationFactor: wholeNumber(replicas),
    configs: configValues(configs),
  };
  const changes: Change[] | null = body.name === ""
    ? null
    : [{ method: "POST", path: "topics", body }];
  const plan = usePlan<TopicCreated>(changes);
  return (
    <ChangeDialog
      title={text.title}
      changes={changes}
      plan={plan}
      action={text.create}
      onClose={onClose}
      onDone={([{ name }]) => {
        void refresh("cluster");
        say(text.created(name));
        go(linkTo(["topics", name]));
      }}
      form={
        <>
          <TextField
            label={text.name}
            hint={text.nameHint}
            value={name}
            onChange={setName}
            autoFocus
            maxLength={249}
          />
          <div className="columns">
            <TextField
              label={text.partitions}
              hint={text.partitionsHint}
              value={partitions}
              onChange={setPartitions}
              inputMode="numeric"
              placeholder={text.byDefault}
            />
            {brokerCount > 1 && (
              <TextField
                label={text.replicas}
                hint={text.replicasHint}
                value={replicas}
                onChange={setReplicas}
                inputMode="numeric"
                placeholder={text.byDefault}
              />
            )}
          </div>
          <ConfigRows rows={configs} onChange={setConfigs} />
        </>
      }
    >
      {([topic]) => <Preview topic={topic} />}
    </ChangeDialog>
  );
}
