/** One topic: its messages first, since that is what people come for. */
import { useState } from "react";
import type { TopicDetails } from "../../../api/topics.ts";
import { exportTopic } from "../../data/export.ts";
import { useCan } from "../../data/me.ts";
import { path } from "../../data/request.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { bytes, rate } from "../../format.ts";
import { go, linkTo } from "../../router.ts";
import { counted, texts } from "../../text.ts";
import { useTotal } from "../../text/unavailable.ts";
import { Button } from "../../ui/button.tsx";
import { Menu, type MenuItem } from "../../ui/menu.tsx";
import { Empty, PageProblem } from "../../ui/notice.tsx";
import { Page, Tabs } from "../../ui/page.tsx";
import { useExportMenu } from "../messages/export_menu.tsx";
import { Messages } from "../messages/messages.tsx";
import { AddPartitions } from "./add_partitions.tsx";
import { DeleteTopics } from "./delete.tsx";
import { EmptyTopics } from "./empty.tsx";
import { ImportRecords } from "./import.tsx";
import { Partitions } from "./partitions.tsx";
import { ResendRecords } from "./resend.tsx";
import { TopicGroups } from "./topic_groups.tsx";
import { TopicSettings } from "./topic_settings.tsx";

const useText = texts({
  topics: "Topics",
  messages: "Messages",
  partitions: "Partitions",
  settings: "Settings",
  groups: "Groups",
  partitionCount: (n: number) => counted(n, "partition"),
  records: (n: string) => counted(n, "record"),
  perSecond: (n: string) => `${n}/s`,
  more: "More",
  import: "Import records…",
  resend: "Send back dead letters…",
  add: "Add partitions",
  empty: "Empty",
  delete: "Delete",
  missing: (name: string) => `There is no topic ${name}`,
  missingWhy: "It may have been deleted.",
}, {
  topics: "主题",
  messages: "消息",
  partitions: "分区",
  settings: "设置",
  groups: "消费组",
  partitionCount: (n: number) => `${n} 个分区`,
  records: (n: string) => `${n} 条记录`,
  perSecond: (n: string) => `${n} 条/秒`,
  more: "更多",
  import: "导入记录…",
  resend: "送回死信…",
  add: "增加分区",
  empty: "清空",
  delete: "删除",
  missing: (name: string) => `没有主题 ${name}`,
  missingWhy: "它可能已被删除。",
});

const TABS = ["messages", "partitions", "settings", "groups"] as const;

/** How often numbers are asked for, in milliseconds. */
const EVERY_MS = 3_000;

type Opened = "import" | "resend" | "add" | "empty" | "delete" | null;

function TopicSummary({ topic }: { readonly topic?: TopicDetails }) {
  const text = useText();
  const total = useTotal();
  return (
    <>
      <span>{topic ? text.partitionCount(topic.partitions) : " "}</span>
      {topic && (
        <span className="number">
          {text.records(total(topic.records, topic.unavailablePartitions))}
        </span>
      )}
      {topic && topic.bytes !== null && <span className="number">{bytes(topic.bytes)}</span>}
      {topic && topic.recordsPerSecond !== null && (
        <span className="number">{text.perSecond(rate(topic.recordsPerSecond))}</span>
      )}
    </>
  );
}

interface TopicMenuProps {
  readonly exportItems: readonly MenuItem[];
  readonly onOpen: (dialog: Opened) => void;
}

function TopicMenu({ exportItems, onOpen }: TopicMenuProps) {
  const text = useText();
  const canWrite = useCan("write");
  const canChange = useCan("admin");
  const writerItems: MenuItem[] = [
    { icon: "upload", label: text.import, onClick: () => onOpen("import") },
    { icon: "back", label: text.resend, onClick: () => onOpen("resend") },
  ];
  const adminItems: MenuItem[] = [
    { icon: "add", label: text.add, onClick: () => onOpen("add") },
    { icon: "inbox", label: text.empty, onClick: () => onOpen("empty") },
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
  readonly opened: Opened;
  readonly onClose: () => void;
}

function TopicDialogs({ name, topic, opened, onClose: close }: TopicDialogsProps) {
  const resource = path("topics", name);
  const changed = () => {
    close();
    void refresh(resource);
  };
  return (
    <>
      {opened === "import" && (
        <ImportRecords
          topic={name}
          onClose={close}
          onDone={() => void refresh(resource)}
        />
      )}
      {opened === "resend" && <ResendRecords topic={name} onClose={close} />}
      {opened === "add" && topic && (
        <AddPartitions
          topic={topic}
          onClose={close}
          onDone={changed}
        />
      )}
      {opened === "empty" && <EmptyTopics names={[name]} onClose={close} onDone={changed} />}
      {opened === "delete" && (
        <DeleteTopics
          names={[name]}
          onClose={close}
          onDone={() => {
            void refresh("topics");
            void refresh("cluster");
            go("#/topics");
          }}
        />
      )}
    </>
  );
}

export function TopicPage({ name, tab }: { readonly name: string; readonly tab?: string }) {
  const text = useText();
  const canRead = useCan("read");
  const exports = useExportMenu((choice) => exportTopic(name, choice));
  const [opened, setOpened] = useState<Opened>(null);
  const resource = path("topics", name);
  const { data: topic, error, reload } = useResource<TopicDetails>(resource, {
    everyMs: EVERY_MS,
    channel: `topic:${name}`,
  });
  const current = TABS.find((each) => each === tab) ?? "messages";
  const crumb = <a href="#/topics">{text.topics}</a>;

  if (error?.status === 404) {
    return (
      <Page name={name} title="" crumb={crumb}>
        <Empty icon="topics" title={text.missing(name)}>{text.missingWhy}</Empty>
      </Page>
    );
  }
  return (
    <Page
      title={name}
      crumb={crumb}
      facts={<TopicSummary topic={topic} />}
      actions={canRead && <TopicMenu exportItems={exports.items} onOpen={setOpened} />}
    >
      <Tabs
        label={name}
        tabs={TABS.map((id) => ({ id, title: text[id], link: linkTo(["topics", name, id]) }))}
        current={current}
      />
      {error && <PageProblem error={error} onRetry={reload} />}
      {exports.notice && <div className="bar">{exports.notice}</div>}
      {current === "messages" && <Messages topic={name} details={topic} />}
      {topic && current === "partitions" && <Partitions topic={topic} />}
      {topic && current === "settings" && <TopicSettings topic={topic} />}
      {current === "groups" && <TopicGroups topic={name} />}
      <TopicDialogs name={name} topic={topic} opened={opened} onClose={() => setOpened(null)} />
    </Page>
  );
}
