import { useState } from "react";
import type { Cluster } from "../../../api/cluster.ts";
import type { NewTopic, TopicCreated } from "../../../api/topics.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { linkTo, navigate } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { useCommonConfigLabels } from "../../text/configs.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { ConfigValue, useInputNote } from "../../ui/config_value.tsx";
import { SelectField, TextField } from "../../ui/field.tsx";
import { plainChoices } from "../../ui/select.tsx";
import { showToast } from "../../ui/toast.tsx";
import { CLEANUP_POLICIES } from "../configs/value_field.tsx";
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
  notInteger: "Enter a whole number.",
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
  notInteger: "请输入整数。",
  create: "创建",
  preview: (name: string, partitions: number, replicas: number) =>
    `创建 ${name}：${partitions} 个分区，副本数为 ${replicas}。`,
  created: (name: string) => `主题 ${name} 已创建。`,
});

function isInvalidInteger(text: string): boolean {
  return !/^\d*$/.test(text.trim());
}

interface TopicInput {
  readonly name: string;
  readonly partitions: string;
  readonly replicas: string;
  readonly retention: string;
  readonly policy: string;
  readonly rows: readonly ConfigRow[];
}

const EMPTY: TopicInput = {
  name: "",
  partitions: "",
  replicas: "",
  retention: "",
  policy: "",
  rows: [],
};

/** Returns null while the form is incomplete or invalid. Empty fields use the broker's defaults. */
function newTopicOf(
  { name, partitions, replicas, retention, policy, rows }: TopicInput,
): NewTopic | null {
  const common = [{ name: "retention.ms", value: retention }, {
    name: "cleanup.policy",
    value: policy,
  }];
  const configs = configValues([...common.filter(({ value }) => value.trim() !== ""), ...rows]);
  if (name.trim() === "" || configs === null || [partitions, replicas].some(isInvalidInteger)) {
    return null;
  }
  const integer = (text: string) => text.trim() === "" ? undefined : Number(text);
  return {
    name: name.trim(),
    partitions: integer(partitions),
    replicationFactor: integer(replicas),
    configs,
  };
}

function Preview({ topic }: { readonly topic: TopicCreated }) {
  const text = useText();
  const { name, partitions, replicationFactor, configs } = topic;
  return (
    <>
      <p>{text.preview(name, partitions, replicationFactor)}</p>
      {configs.map(({ name, value }) => (
        <div key={name}>
          <code>{name}</code> = <ConfigValue name={name} value={value} />
        </div>
      ))}
    </>
  );
}

interface TopicFormProps {
  readonly input: TopicInput;
  readonly onChange: (change: Partial<TopicInput>) => void;
}

function TopicForm({ input, onChange }: TopicFormProps) {
  const text = useText();
  const labels = useCommonConfigLabels();
  const noteOf = useInputNote();
  const { data: cluster } = useResource<Cluster>("cluster");
  const brokerCount = cluster?.nodes.filter(({ isBroker }) => isBroker).length ?? 0;
  const integerField = (field: "partitions" | "replicas") => (
    <TextField
      label={text[field]}
      hint={text[`${field}Hint`]}
      error={isInvalidInteger(input[field]) ? text.notInteger : undefined}
      value={input[field]}
      onChange={(value) => onChange({ [field]: value })}
      inputMode="numeric"
      placeholder={text.brokerDefault}
    />
  );
  return (
    <>
      <TextField
        label={text.name}
        hint={text.nameHint}
        value={input.name}
        onChange={(name) => onChange({ name })}
        autoFocus
        maxLength={249}
      />
      <div className="columns">
        {integerField("partitions")}
        {brokerCount > 1 && integerField("replicas")}
      </div>
      <div className="columns">
        <TextField
          label={labels["retention.ms"]}
          {...noteOf("retention.ms", input.retention)}
          value={input.retention}
          onChange={(retention) => onChange({ retention })}
          placeholder={text.brokerDefault}
        />
        <SelectField<string>
          label={labels["cleanup.policy"]}
          value={input.policy}
          choices={[{ value: "", label: text.brokerDefault }, ...plainChoices(CLEANUP_POLICIES)]}
          onChange={(policy) => onChange({ policy })}
        />
      </div>
      <ConfigRows rows={input.rows} onChange={(rows) => onChange({ rows })} />
    </>
  );
}

export function CreateTopic({ onClose }: { readonly onClose: () => void }) {
  const text = useText();
  const [input, setInput] = useState(EMPTY);
  const body = newTopicOf(input);
  const changes: Change[] | null = body && [{ method: "POST", path: "topics", body }];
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
      form={<TopicForm input={input} onChange={(change) => setInput({ ...input, ...change })} />}
    >
      {([topic]) => <Preview topic={topic} />}
    </ChangeDialog>
  );
}
