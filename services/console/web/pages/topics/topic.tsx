/** A topic's page. It opens on the records, which is the most common use. */
import { useState } from "react";
import type { TopicDetails } from "../../../api/topics.ts";
import { exportTopic } from "../../data/export.ts";
import { useHasRole, useMe } from "../../data/me.ts";
import { path } from "../../data/request.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { bytes, rate } from "../../format.ts";
import { formatConfigValue } from "../../format_config.ts";
import { linkTo, navigate } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { useReadOnlyReason } from "../../text/mirror.ts";
import { knownBytes, uploadLag, useTieringText } from "../../text/tiering.ts";
import { useTotal } from "../../text/unavailable.ts";
import { Button } from "../../ui/button.tsx";
import { Menu, type MenuItem } from "../../ui/menu.tsx";
import { EmptyState, PageError } from "../../ui/notice.tsx";
import { Page, Tabs } from "../../ui/page.tsx";
import { useExportMenu } from "../records/export_menu.tsx";
import { TopicRecords } from "../records/topic_records.tsx";
import { AddPartitions } from "./add_partitions.tsx";
import { DeleteTopics } from "./delete.tsx";
import { PurgeTopics } from "./purge.tsx";
import { ImportRecords } from "./import.tsx";
import { MirrorNotice, MirrorTag } from "./mirror.tsx";
import { Partitions } from "./partitions.tsx";
import { ReplayDeadLetters } from "../groups/replay.tsx";
import { QueueLinks } from "../groups/queue_links.tsx";
import { TopicGroups } from "./topic_groups.tsx";
import { TopicConfigs } from "./topic_configs.tsx";

const useText = texts({
  topics: "Topics",
  messages: "Records",
  partitions: "Partitions",
  settings: "Configuration",
  groups: "Consumer groups",
  partitionCount: (n: number) => pluralize(n, "partition"),
  records: (n: string) => pluralize(n, "record"),
  perSecond: (n: string) => `${n} records/s`,
  retention: (limits: string) => `Retention: ${limits}`,
  retentionDiffers: "Retention differs between brokers",
  configsDiffer: "Configs differ between brokers",
  more: "More",
  import: "Import records…",
  replay: "Replay dead letters…",
  add: "Add partitions…",
  purge: "Purge…",
  delete: "Delete…",
  notFound: (name: string) => `Topic ${name} not found`,
  notFoundHint: "It may have been deleted.",
}, {
  topics: "主题",
  messages: "消息",
  partitions: "分区",
  settings: "配置",
  groups: "消费组",
  partitionCount: (n: number) => `${n} 个分区`,
  records: (n: string) => `${n} 条消息`,
  perSecond: (n: string) => `${n} 条/秒`,
  retention: (limits: string) => `保留：${limits}`,
  retentionDiffers: "各 Broker 的保留策略不一致",
  configsDiffer: "各 Broker 的配置不一致",
  more: "更多",
  import: "导入消息…",
  replay: "死信重投…",
  add: "增加分区…",
  purge: "清空…",
  delete: "删除…",
  notFound: (name: string) => `主题 ${name} 不存在`,
  notFoundHint: "它可能已被删除。",
});

const TABS = ["messages", "partitions", "settings", "groups"] as const;

const POLL_INTERVAL_MS = 3_000;

type DialogName = "import" | "replay" | "add" | "purge" | "delete" | null;

const RETENTION_KEYS = ["retention.ms", "retention.bytes", "cleanup.policy"];

function ConfigSummary({ topic }: { readonly topic: TopicDetails }) {
  const text = useText();
  const differing = topic.configs.filter(({ brokerValues }) => brokerValues !== undefined);
  const isRetention = differing.some(({ name }) => RETENTION_KEYS.includes(name));
  return (
    <>
      {!isRetention && <RetentionLink topic={topic} />}
      {differing.length > 0 && (
        <a href={linkTo(["topics", topic.name, "settings"])}>
          <span className="tag" data-kind="warn">
            {isRetention ? text.retentionDiffers : text.configsDiffer}
          </span>
        </a>
      )}
    </>
  );
}

/** Links to the configs, because retention is what people most often look for. */
function RetentionLink(
  { topic: { name, configs, cleanupPolicy } }: { readonly topic: TopicDetails },
) {
  const text = useText();
  const valueOf = (key: string) => configs.find((config) => config.name === key)?.value ?? null;
  if (cleanupPolicy === null || valueOf("retention.ms") === null) return null;
  const keys = cleanupPolicy.includes("delete") ? ["retention.ms", "retention.bytes"] : [];
  const limits = keys.filter((key) => Number(valueOf(key)) >= 0)
    .map((key) => formatConfigValue(key, valueOf(key)));
  if (cleanupPolicy.includes("compact")) limits.push("compact");
  const summary = limits.join(", ") || formatConfigValue("retention.ms", -1)!;
  return <a href={linkTo(["topics", name, "settings"])}>{text.retention(summary)}</a>;
}

function TopicSummary({ topic }: { readonly topic?: TopicDetails }) {
  const text = useText();
  const total = useTotal();
  const tieringText = useTieringText();
  return (
    <>
      <span>{topic ? text.partitionCount(topic.partitions) : " "}</span>
      {topic && (
        <span className="number">
          {text.records(total(topic.records, topic.unavailablePartitions))}
        </span>
      )}
      {topic && !topic.tiering && topic.bytes !== null && (
        <span className="number">{bytes(topic.bytes)}</span>
      )}
      {topic?.tiering && (
        <>
          <span className="number">{tieringText.local(knownBytes(topic.bytes))}</span>
          <span className="number">
            {tieringText.remote(knownBytes(topic.tiering.remoteBytes))}
          </span>
          <span className="number">{tieringText.lag(uploadLag(topic.tiering))}</span>
        </>
      )}
      {topic && topic.recordsPerSecond !== null && (
        <span className="number">{text.perSecond(rate(topic.recordsPerSecond))}</span>
      )}
      {topic && <ConfigSummary topic={topic} />}
      {topic && <QueueLinks name={topic.name} />}
      {topic?.mirror && <MirrorTag mirror={topic.mirror} />}
    </>
  );
}

interface TopicMenuProps {
  readonly topic?: TopicDetails;
  readonly exportItems: readonly MenuItem[];
  readonly onOpen: (dialog: DialogName) => void;
}

function TopicMenu({ topic, exportItems, onOpen }: TopicMenuProps) {
  const text = useText();
  const canWrite = useHasRole("write");
  const canChange = useHasRole("admin");
  const disabledReason = useReadOnlyReason([topic]);
  const writerItems: MenuItem[] = [
    { icon: "upload", label: text.import, disabledReason, onClick: () => onOpen("import") },
    { icon: "back", label: text.replay, onClick: () => onOpen("replay") },
  ];
  const adminItems: MenuItem[] = [
    { icon: "add", label: text.add, disabledReason, onClick: () => onOpen("add") },
    { icon: "inbox", label: text.purge, disabledReason, onClick: () => onOpen("purge") },
    { icon: "delete", label: text.delete, isDangerous: true, onClick: () => onOpen("delete") },
  ];
  return (
    <Menu
      trigger={<Button icon="more" aria-label={text.more} />}
      items={[...exportItems, ...(canWrite ? writerItems : []), ...(canChange ? adminItems : [])]}
    />
  );
}

interface TopicDialogsProps {
  readonly name: string;
  readonly topic?: TopicDetails;
  readonly openDialog: DialogName;
  readonly onClose: () => void;
  readonly onRecordsChanged: () => void;
}

function TopicDialogs(
  { name, topic, openDialog, onClose: close, onRecordsChanged }: TopicDialogsProps,
) {
  const resource = path("topics", name);
  const changed = () => {
    close();
    void refresh(resource);
  };
  return (
    <>
      {openDialog === "import" && (
        <ImportRecords
          topic={name}
          onClose={close}
          onDone={() => {
            onRecordsChanged();
            void refresh(resource);
          }}
        />
      )}
      {openDialog === "replay" && <ReplayDeadLetters topic={name} onClose={close} />}
      {openDialog === "add" && topic && (
        <AddPartitions
          topic={topic}
          onClose={close}
          onDone={changed}
        />
      )}
      {openDialog === "purge" && (
        <PurgeTopics
          names={[name]}
          onClose={close}
          onDone={() => {
            onRecordsChanged();
            changed();
          }}
        />
      )}
      {openDialog === "delete" && (
        <DeleteTopics
          names={[name]}
          onClose={close}
          onDone={() => {
            void refresh("topics");
            void refresh("cluster");
            navigate("#/topics");
          }}
        />
      )}
    </>
  );
}

export function TopicPage({ name, tab }: { readonly name: string; readonly tab?: string }) {
  const text = useText();
  const canRead = useHasRole("read");
  const exports = useExportMenu((choice) => exportTopic(name, choice));
  const [openDialog, setOpenDialog] = useState<DialogName>(null);
  const [recordsVersion, setRecordsVersion] = useState(0);
  const resource = path("topics", name);
  const { data: topic, error, reload } = useResource<TopicDetails>(resource, {
    pollMs: POLL_INTERVAL_MS,
    channel: `topic:${name}`,
  });
  const role = useMe()?.role;
  const tabs = TABS.filter((each) => each !== "messages" || role !== "view");
  const current = tabs.find((each) => each === tab) ?? tabs[0];
  const breadcrumb = <a href="#/topics">{text.topics}</a>;

  if (error?.status === 404) {
    return (
      <Page name={name} title="" breadcrumb={breadcrumb}>
        <EmptyState icon="topics" title={text.notFound(name)}>{text.notFoundHint}</EmptyState>
      </Page>
    );
  }
  return (
    <Page
      title={name}
      breadcrumb={breadcrumb}
      summary={<TopicSummary topic={topic} />}
      actions={canRead && (
        <TopicMenu topic={topic} exportItems={exports.items} onOpen={setOpenDialog} />
      )}
    >
      <Tabs
        label={name}
        tabs={tabs.map((id) => ({ id, title: text[id], link: linkTo(["topics", name, id]) }))}
        current={current}
      />
      {error && <PageError error={error} onRetry={reload} />}
      {topic?.mirror && <MirrorNotice mirror={topic.mirror} />}
      {exports.notice && <div className="bar">{exports.notice}</div>}
      {current === "messages" && canRead && (
        <TopicRecords key={recordsVersion} topic={name} details={topic} />
      )}
      {topic && current === "partitions" && <Partitions topic={topic} />}
      {topic && current === "settings" && <TopicConfigs topic={topic} />}
      {current === "groups" && <TopicGroups topic={name} />}
      <TopicDialogs
        name={name}
        topic={topic}
        openDialog={openDialog}
        onClose={() => setOpenDialog(null)}
        onRecordsChanged={() => setRecordsVersion((version) => version + 1)}
      />
    </Page>
  );
}
