import { useState } from "react";
import { useCan } from "../../data/me.ts";
import { useResource } from "../../data/resource.ts";
import { SUBJECTS } from "../../data/schemas.ts";
import { changeQuery, go, linkTo, useRoute } from "../../router.ts";
import { counted, texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Filter } from "../../ui/field.tsx";
import { Grid } from "../../ui/grid.tsx";
import { Empty, Problem } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { RegisterSchema } from "./register.tsx";

const useText = texts({
  schemas: "Schemas",
  filter: "Filter subjects",
  count: (n: number) => counted(n, "subject"),
  subject: "Subject",
  add: "New schema",
  none: "No schemas yet",
  noneWhy: "Schemas say what is in keys and values. Clients with a schema registry serializer " +
    "register theirs here, at /registry.",
  noMatch: "No subject has that in its name",
}, {
  schemas: "模式",
  filter: "筛选主体",
  count: (n: number) => `${n} 个主体`,
  subject: "主体",
  add: "新建模式",
  none: "还没有模式",
  noneWhy: "模式描述键和值的内容。使用模式注册表序列化器的客户端会在 /registry 注册它们的模式。",
  noMatch: "没有名称匹配的主体",
});

const EVERY_MS = 10_000;

export function SubjectList() {
  const text = useText();
  const { query } = useRoute();
  const canWrite = useCan("write");
  const [isAdding, setAdding] = useState(false);
  const { data, error, reload } = useResource<readonly string[]>(SUBJECTS, { everyMs: EVERY_MS });
  const q = query.get("q") ?? "";
  const shown = data?.filter((name) => name.toLowerCase().includes(q.toLowerCase())) ?? [];
  const add = canWrite && (
    <Button kind="main" icon="add" onClick={() => setAdding(true)}>{text.add}</Button>
  );
  return (
    <Page title={text.schemas} actions={add}>
      <div className="bar">
        <Filter value={q} onChange={(q) => changeQuery({ q })} placeholder={text.filter} />
        {data && <span className="bar-facts">{text.count(shown.length)}</span>}
      </div>
      {error && (
        <div className="bar">
          <Problem error={error} onRetry={reload} />
        </div>
      )}
      {data && shown.length === 0
        ? (
          <Empty
            icon="schemas"
            title={q === "" ? text.none : text.noMatch}
            actions={q === "" && add}
          >
            {q === "" && text.noneWhy}
          </Empty>
        )
        : (
          <Grid
            label={text.schemas}
            rows={shown}
            keyOf={(name) => name}
            columns={[{
              id: "subject",
              title: text.subject,
              width: "minmax(0, 1fr)",
              cell: (name) => <a href={linkTo(["schemas", name])} tabIndex={-1}>{name}</a>,
            }]}
            onOpen={(name) => go(linkTo(["schemas", name]))}
          />
        )}
      {isAdding && <RegisterSchema onClose={() => setAdding(false)} />}
    </Page>
  );
}
