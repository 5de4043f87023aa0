/** The list of connectors. */
import type { Connector } from "../../../api/connectors.ts";
import { useHasRole } from "../../data/me.ts";
import { changeQuery, linkTo, navigate, useRoute } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { LinkButton } from "../../ui/button.tsx";
import { Checkbox } from "../../ui/field.tsx";
import type { Column } from "../../ui/grid.tsx";
import { EmptyState } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { ListView } from "../list_view.tsx";
import {
  type ConnectorText,
  lagOf,
  rateOf,
  simpleName,
  TaskStates,
  typeOf,
  useConnectorText,
} from "./parts.tsx";

const useText = texts({
  name: "Name",
  type: "Type",
  class: "Class",
  problem: "Problem",
  filter: "Filter by name or class",
  count: (n: number) => pluralize(n, "connector"),
  onlyProblems: "Only with problems",
  empty: "No connectors yet",
  emptyHint: "Connectors stream PostgreSQL changes into topics, and write topics to PostgreSQL, " +
    "S3 or an HTTP endpoint. The brokers run them, with the configs of Kafka Connect.",
  viewerHint:
    "Connectors that you may not describe are hidden. Creating one requires the admin role.",
  paste: "Paste a connector's JSON",
  noMatch: "No matching connectors",
  noProblems: "No connector has a problem",
}, {
  name: "名称",
  type: "类型",
  class: "类名",
  problem: "问题",
  filter: "按名称或类名筛选",
  count: (n: number) => `${n} 个连接器`,
  onlyProblems: "仅显示有问题的",
  empty: "暂无连接器",
  emptyHint:
    "连接器可将 PostgreSQL 的变更写入主题，也可将主题写入 PostgreSQL、S3 或 HTTP 端点。它们由 Broker 运行，配置与 Kafka Connect 相同。",
  viewerHint: "你无权查看的连接器不会显示。创建连接器需要 admin 角色。",
  paste: "粘贴连接器 JSON",
  noMatch: "没有匹配的连接器",
  noProblems: "没有连接器存在问题",
});

const POLL_INTERVAL_MS = 3_000;

function ProblemSummary({ connector: { problem } }: { readonly connector: Connector }) {
  const common = useConnectorText();
  if (problem === null) return null;
  const { code, error } = problem;
  const message = error ?? common[code];
  return (
    <span className={`connector-problem ${code === "failed" ? "bad" : "warn"}`} title={message}>
      {message}
    </span>
  );
}

function columnsOf(text: ReturnType<typeof useText>, common: ConnectorText): Column<Connector>[] {
  return [{
    id: "name",
    title: text.name,
    width: "minmax(110px, 2fr)",
    sort: "name",
    cell: ({ name }) => (
      <a href={linkTo(["connectors", name])} tabIndex={-1} title={name}>{name}</a>
    ),
  }, {
    id: "type",
    title: text.type,
    width: "76px",
    sort: "type",
    minGridWidth: 620,
    cell: (row) => typeOf(row, common),
  }, {
    id: "class",
    title: text.class,
    width: "minmax(200px, 1.4fr)",
    sort: "class",
    minGridWidth: 1000,
    cell: (row) => <span title={row.class}>{simpleName(row.class)}</span>,
  }, {
    id: "state",
    title: common.state,
    width: "minmax(120px, 1fr)",
    sort: "state",
    cell: (row) => (
      <>
        <TaskStates connector={row} />
        {row.problem?.code === "reported" && (
          <span className="tag aside" data-kind="warn">{common.problem}</span>
        )}
        {row.problem?.code === "walRetained" && (
          <span className="tag aside" data-kind="warn">WAL</span>
        )}
      </>
    ),
  }, {
    id: "rate",
    title: common.rate,
    width: "96px",
    isNumber: true,
    sort: "recordsPerSecond",
    minGridWidth: 520,
    cell: rateOf,
  }, {
    id: "lag",
    title: common.lag,
    width: "minmax(116px, 1fr)",
    isNumber: true,
    sort: "lag",
    cell: (row) => lagOf(row, common),
  }, {
    id: "problem",
    title: text.problem,
    width: "minmax(160px, 2.4fr)",
    minGridWidth: 760,
    cell: (row) => <ProblemSummary connector={row} />,
  }];
}

function toStale(row: Connector): Connector {
  const figures = { recordsPerSecond: null, lagRecords: null, lagBytes: null, lagMs: null };
  const tasks = row.taskStates.reduce((sum, { tasks }) => sum + tasks, 0);
  return { ...row, ...figures, problem: null, taskStates: [{ state: "UNKNOWN", tasks }] };
}

export function ConnectorList() {
  const text = useText();
  const common = useConnectorText();
  const { query } = useRoute();
  const isAdmin = useHasRole("admin");
  const isFiltered = (query.get("q") ?? "") !== "";
  const problems = query.get("problems") === "true";
  const create = isAdmin && (
    <LinkButton kind="primary" icon="add" href={linkTo(["connectors"], { create: true })}>
      {common.create}
    </LinkButton>
  );
  const paste = isAdmin && (
    <LinkButton href={linkTo(["connectors"], { create: "json" })}>{text.paste}</LinkButton>
  );
  const empty = isFiltered || problems
    ? <EmptyState icon="connectors" title={isFiltered ? text.noMatch : text.noProblems} />
    : (
      <EmptyState icon="connectors" title={text.empty} actions={isAdmin && <>{create}{paste}</>}>
        {text.emptyHint} {!isAdmin && text.viewerHint}
      </EmptyState>
    );
  return (
    <Page title={common.connectors} actions={create}>
      <ListView<Connector>
        path="connectors"
        query={{ problems }}
        pollMs={POLL_INTERVAL_MS}
        label={common.connectors}
        filter={text.filter}
        count={text.count}
        columns={columnsOf(text, common)}
        keyOf={({ name }) => name}
        onOpen={({ name }) => navigate(linkTo(["connectors", name]))}
        actions={() => (
          <Checkbox
            label={text.onlyProblems}
            checked={problems}
            onChange={(problems) => changeQuery({ problems })}
          />
        )}
        toStale={toStale}
        empty={empty}
      />
    </Page>
  );
}
