import { useState } from "react";
import { useHasRole } from "../../data/me.ts";
import { useResource } from "../../data/resource.ts";
import { SUBJECTS } from "../../data/schemas.ts";
import { changeQuery, linkTo, navigate, useRoute } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Filter } from "../../ui/field.tsx";
import { Grid } from "../../ui/grid.tsx";
import { EmptyState, ErrorNotice } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { RegisterSchema } from "./register.tsx";

const useText = texts({
  schemas: "Schemas",
  filter: "Filter subjects",
  count: (n: number) => pluralize(n, "subject"),
  subject: "Subject",
  add: "Register schema",
  empty: "No schemas yet",
  emptyHint: "Schemas define the format of keys and values. Register one here, or point a Schema " +
    "Registry serializer at /registry.",
  noMatch: "No matching subjects",
}, {
  schemas: "Schema",
  filter: "筛选 Subject",
  count: (n: number) => `${n} 个 Subject`,
  subject: "Subject",
  add: "注册 Schema",
  empty: "暂无 Schema",
  emptyHint:
    "Schema 定义键和值的格式。可以在这里注册，也可以将客户端序列化器的 Schema Registry 地址指向 /registry。",
  noMatch: "没有匹配的 Subject",
});

const POLL_INTERVAL_MS = 10_000;

export function SubjectList() {
  const text = useText();
  const { query } = useRoute();
  const canWrite = useHasRole("write");
  const [isAdding, setAdding] = useState(false);
  const { data, error, reload } = useResource<readonly string[]>(SUBJECTS, {
    pollMs: POLL_INTERVAL_MS,
  });
  const q = query.get("q") ?? "";
  const visibleSubjects = data?.filter((name) => name.toLowerCase().includes(q.toLowerCase())) ??
    [];
  const add = canWrite && (
    <Button kind="primary" icon="add" onClick={() => setAdding(true)}>{text.add}</Button>
  );
  return (
    <Page title={text.schemas} actions={add}>
      <div className="bar">
        <Filter value={q} onChange={(q) => changeQuery({ q })} placeholder={text.filter} />
        {data && <span className="bar-count">{text.count(visibleSubjects.length)}</span>}
      </div>
      {error && (
        <div className="bar">
          <ErrorNotice error={error} onRetry={reload} />
        </div>
      )}
      {data && visibleSubjects.length === 0
        ? (
          <EmptyState
            icon="schemas"
            title={q === "" ? text.empty : text.noMatch}
            actions={q === "" && add}
          >
            {q === "" && text.emptyHint}
          </EmptyState>
        )
        : (
          <Grid
            label={text.schemas}
            rows={visibleSubjects}
            keyOf={(name) => name}
            columns={[{
              id: "subject",
              title: text.subject,
              width: "minmax(0, 1fr)",
              cell: (name) => <a href={linkTo(["schemas", name])} tabIndex={-1}>{name}</a>,
            }]}
            onOpen={(name) => navigate(linkTo(["schemas", name]))}
          />
        )}
      {isAdding && <RegisterSchema onClose={() => setAdding(false)} />}
    </Page>
  );
}
