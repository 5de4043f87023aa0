import { useState } from "react";
import type { Cluster } from "../../../api/cluster.ts";
import type { NewTopic, TopicCreated } from "../../../api/topics.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { linkTo, navigate } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { TextField } from "../../ui/field.tsx";
import { showToast } from "../../ui/toast.tsx";
import { type ConfigRow, ConfigRows, configValues } from "./config_rows.tsx";

const useText = texts({
  title: "Create topic",
  name: "Name",
  nameHint: "Letters, digits, periods, hyphens and underscores",
  partitions: "Partitions",
  partitionsHint: "More partitions allow more parallel consumers.",
  replicas: "Replication factor",
  replicasHint: "At most the number of brokers",
  brokerDefault: "Broker default",
  create: "Create",
  preview: (name: string, partitions: number, replicas: number) =>
    `Creates ${name} with ${
      pluralize(partitions, "partition")
    } and replication factor ${replicas}.`,
  created: (name: string) => `Topic ${name} created.`,
}, {
  title: "新建主题",
  name: "名称",
  nameHint: "字母、数字、点、短横线和下划线",
  partitions: "分区数",
  partitionsHint: "分区越多，可并行消费的消费者越多。",
  replicas: "副本数",
  replicasHint: "不能超过 Broker 数量",
  brokerDefault: "Broker 默认值",
  create: "创建",
  preview: (name: string, partitions: number, replicas: number) =>
    `创建 ${name}：${partitions} 个分区，副本数为 ${replicas}。`,
  created: (name: string) => `主题 ${name} 已创建。`,
});

/** Returns undefined if the input is empty or not a non-negative integer. */
function parseInteger(text: string): number | undefined {
  return /^\d+$/.test(text.trim()) ? Number(text) : undefined;
}

function Preview({ topic }: { readonly topic: TopicCreated }) {
  const text = useText();
  const { name, partitions, replicationFactor, configs } = topic;
  return (
    <>
      <p>{text.preview(name, partitions, replicationFactor)}</p>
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
    partitions: parseInteger(partitions),
    replicationFactor: parseInteger(replicas),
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
        showToast(text.created(name));
        navigate(linkTo(["topics", name]));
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
              placeholder={text.brokerDefault}
            />
            {brokerCount > 1 && (
              <TextField
                label={text.replicas}
                hint={text.replicasHint}
                value={replicas}
                onChange={setReplicas}
                inputMode="numeric"
                placeholder={text.brokerDefault}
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
