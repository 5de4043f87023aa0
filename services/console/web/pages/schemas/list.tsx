import { useState } from "react";
import type { Subject } from "../../../api/schemas.ts";
import { useHasRole } from "../../data/me.ts";
import { changeQuery, linkTo, navigate, useRoute } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Checkbox } from "../../ui/field.tsx";
import type { Column } from "../../ui/grid.tsx";
import { EmptyState } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { ListView } from "../list_view.tsx";
import { DeletedTag, Level, useSchemasText } from "./parts.tsx";
import { RegisterSchema } from "./register.tsx";

const useText = texts({
  filter: "Filter subjects",
  count: (n: number) => pluralize(n, "subject"),
  showDeleted: "Show soft-deleted",
  add: "Register schema",
  empty: "No schemas yet",
  emptyHint: "Schemas define the format of keys and values. Register one here, or point a Schema " +
    "Registry serializer at /registry.",
  noMatch: "No matching subjects",
}, {
  filter: "筛选 Subject",
  count: (n: number) => `${n} 个 Subject`,
  showDeleted: "显示已软删除",
  add: "注册 Schema",
  empty: "暂无 Schema",
  emptyHint:
    "Schema 定义键和值的格式。可以在这里注册，也可以将客户端序列化器的 Schema Registry 地址指向 /registry。",
  noMatch: "没有匹配的 Subject",
});

const POLL_INTERVAL_MS = 10_000;

function columnsOf(text: ReturnType<typeof useSchemasText>): Column<Subject>[] {
  return [{
    id: "subject",
    title: text.subject,
    width: "minmax(140px, 3fr)",
    sort: "subject",
    cell: ({ subject, isDeleted }) => (
      <span className="subject-name">
        <a href={linkTo(["schemas", subject])} tabIndex={-1} title={subject}>{subject}</a>
        {isDeleted && <DeletedTag />}
      </span>
    ),
  }, {
    id: "type",
    title: text.type,
    width: "minmax(92px, 0.6fr)",
    sort: "type",
    cell: ({ type }) => type,
  }, {
    id: "compatibility",
    title: text.compatibility,
    width: "minmax(236px, 1.2fr)",
    sort: "compatibility",
    minGridWidth: 600,
    cell: (subject) => <Level subject={subject} />,
  }, {
    id: "id",
    title: "ID",
    width: "90px",
    isNumber: true,
    minGridWidth: 760,
    cell: ({ id }) => id,
  }, {
    id: "version",
    title: text.version,
    width: "88px",
    isNumber: true,
    sort: "version",
    cell: ({ version }) => version,
  }];
}

export function SubjectList() {
  const text = useText();
  const common = useSchemasText();
  const { query } = useRoute();
  const canWrite = useHasRole("write");
  const [isAdding, setAdding] = useState(false);
  const isFiltered = (query.get("q") ?? "") !== "";
  const deleted = query.get("deleted") === "true";
  const add = canWrite && (
    <Button kind="primary" icon="add" onClick={() => setAdding(true)}>{text.add}</Button>
  );
  return (
    <Page title={common.schemas} actions={add}>
      <ListView<Subject>
        path="subjects"
        query={{ deleted }}
        pollMs={POLL_INTERVAL_MS}
        label={common.schemas}
        filter={text.filter}
        count={text.count}
        columns={columnsOf(common)}
        keyOf={({ subject }) => subject}
        onOpen={({ subject }) => navigate(linkTo(["schemas", subject]))}
        actions={() => (
          <Checkbox
            label={text.showDeleted}
            checked={deleted}
            onChange={(deleted) => changeQuery({ deleted })}
          />
        )}
        empty={
          <EmptyState
            icon="schemas"
            title={isFiltered ? text.noMatch : text.empty}
            actions={!isFiltered && add}
          >
            {!isFiltered && text.emptyHint}
          </EmptyState>
        }
      />
      {isAdding && <RegisterSchema onClose={() => setAdding(false)} />}
    </Page>
  );
}
