/** A connector's page: its state and commands, and tabs for its tasks, offsets and config. */
import { useState } from "react";
import type { ConnectorDetails } from "../../../api/connectors.ts";
import { path } from "../../data/request.ts";
import { useResource } from "../../data/resource.ts";
import { linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Callout, EmptyState, PageError } from "../../ui/notice.tsx";
import { Page, Tabs } from "../../ui/page.tsx";
import { ConfigView } from "./config.tsx";
import { DeleteConnector } from "./delete.tsx";
import { Offsets } from "./offsets.tsx";
import { isKnown, simpleName, TaskStates, typeOf, useConnectorText } from "./parts.tsx";
import { Status } from "./status.tsx";
import { type Commands, useCommands } from "./use_commands.ts";

const useText = texts({
  status: "Status",
  offsets: "Offsets",
  settings: "Configuration",
  pause: "Pause",
  pauseHint: "The tasks keep their connections, but move no records",
  resume: "Resume",
  stop: "Stop",
  stopHint: "The tasks shut down, so that you can change the offsets",
  restart: "Restart",
  restartHint: "All tasks restart from their committed offsets",
  delete: "Delete",
  stale: "The state of the tasks is unknown until the connector can be read again.",
  notFound: (name: string) => `Connector ${name} not found`,
}, {
  status: "状态",
  offsets: "位移",
  settings: "配置",
  pause: "暂停",
  pauseHint: "任务保持连接，但不再传输消息",
  resume: "恢复",
  stop: "停止",
  stopHint: "关闭所有任务，之后可以修改位移",
  restart: "重启",
  restartHint: "所有任务从已提交的位移重新开始",
  delete: "删除",
  stale: "在能够重新读取连接器之前，任务状态未知。",
  notFound: (name: string) => `连接器 ${name} 不存在`,
});

const POLL_INTERVAL_MS = 2_000;

const TABS = ["status", "offsets", "settings"] as const;

interface ConnectorProps {
  readonly connector: ConnectorDetails;
  readonly commands: Commands;
}

function Actions(
  { connector: { targetState, tasks }, commands, onDelete }: ConnectorProps & {
    onDelete: () => void;
  },
) {
  const text = useText();
  const { isBusy, setState, restart } = commands;
  const isRunning = targetState === "RUNNING";
  const deleteButton = (
    <Button icon="delete" aria-label={text.delete} title={text.delete} onClick={onDelete} />
  );
  if (targetState === "UNKNOWN") return deleteButton;
  // Unlike `disabled`, `aria-disabled` keeps the keyboard focus on the button.
  return (
    <>
      <Button
        kind={isRunning ? undefined : "primary"}
        title={isRunning ? text.pauseHint : undefined}
        aria-disabled={isBusy}
        onClick={() => setState(isRunning ? "PAUSED" : "RUNNING")}
      >
        {isRunning ? text.pause : text.resume}
      </Button>
      {targetState !== "STOPPED" && (
        <Button
          title={text.stopHint}
          aria-disabled={isBusy}
          onClick={() => setState("STOPPED")}
        >
          {text.stop}
        </Button>
      )}
      {targetState !== "STOPPED" && tasks.length > 0 && (
        <Button title={text.restartHint} aria-disabled={isBusy} onClick={restart}>
          {text.restart}
        </Button>
      )}
      {deleteButton}
    </>
  );
}

interface ContentProps extends ConnectorProps {
  readonly tab?: string;
  /** Set if the latest request failed, so that the state of the tasks is unknown. */
  readonly isStale: boolean;
}

function Content({ connector, commands, tab, isStale }: ContentProps) {
  const text = useText();
  const { name, problem, canReadConfig } = connector;
  if (!isKnown(connector)) {
    return (
      <div className="page-body">
        <Callout kind="bad">{problem?.error}</Callout>
      </div>
    );
  }
  const tabs = TABS.filter((id) => id !== "settings" || canReadConfig);
  const current = tabs.find((id) => id === tab) ?? "status";
  return (
    <>
      <Tabs
        label={name}
        tabs={tabs.map((id) => ({ id, title: text[id], link: linkTo(["connectors", name, id]) }))}
        current={current}
      />
      <div className="page-body stack connector" tabIndex={0}>
        {current === "status" && isStale && <p className="muted">{text.stale}</p>}
        {current === "status" && !isStale && <Status connector={connector} commands={commands} />}
        {current === "offsets" && <Offsets connector={connector} />}
        {current === "settings" && <ConfigView connector={connector} />}
      </div>
    </>
  );
}

export function ConnectorNotFound({ name }: { readonly name: string }) {
  const breadcrumb = <a href="#/connectors">{useConnectorText().connectors}</a>;
  return (
    <Page title="" name={name} breadcrumb={breadcrumb}>
      <EmptyState icon="connectors" title={useText().notFound(name)} />
    </Page>
  );
}

export function ConnectorPage({ name, tab }: { readonly name: string; readonly tab?: string }) {
  const common = useConnectorText();
  const commands = useCommands(name);
  const [isDeleting, setDeleting] = useState(false);
  const { data: connector, error, reload } = useResource<ConnectorDetails>(
    path("connectors", name),
    { pollMs: POLL_INTERVAL_MS },
  );
  if (error?.status === 404 && !isDeleting) return <ConnectorNotFound name={name} />;
  const summary = connector && (
    <>
      <span className="tag" data-kind="accent">{typeOf(connector, common)}</span>
      {error === null
        ? <TaskStates connector={connector} />
        : <span className="state warn">{common.UNKNOWN}</span>}
      <span title={connector.class}>{simpleName(connector.class)}</span>
    </>
  );
  return (
    <Page
      title={name}
      breadcrumb={<a href="#/connectors">{common.connectors}</a>}
      summary={summary ?? <span></span>}
      actions={connector?.canAlter && (
        <Actions
          connector={connector}
          commands={commands}
          onDelete={() => setDeleting(true)}
        />
      )}
    >
      {error && <PageError error={error} onRetry={reload} />}
      {commands.error && <PageError error={commands.error} />}
      {connector && (
        <Content connector={connector} commands={commands} tab={tab} isStale={error !== null} />
      )}
      {isDeleting && connector && (
        <DeleteConnector
          connector={connector}
          onClose={() => setDeleting(false)}
        />
      )}
    </Page>
  );
}
