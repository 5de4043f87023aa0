import { changeQuery, useRoute } from "../../router.ts";
import { useGroupsText } from "../../text/groups.ts";
import { Filter } from "../../ui/field.tsx";
import { EmptyState } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { ListCount } from "../list_view.tsx";
import { QueueLinks } from "./queue_links.tsx";
import { orderOf } from "../topics/list.tsx";
import { GroupGrid } from "./grid.tsx";

export function GroupList() {
  const text = useGroupsText();
  const { query } = useRoute();
  const q = query.get("q") ?? "";
  const by = query.get("sort") ?? "groupId";
  return (
    <Page title={text.groups} summary={<QueueLinks q={q} />}>
      <GroupGrid
        query={{ q }}
        sort={{ by, order: orderOf(by, query.get("order")) }}
        onSort={({ by, order }) => changeQuery({ sort: by, order })}
        bar={(list) => (
          <div className="bar">
            <Filter value={q} onChange={(q) => changeQuery({ q })} placeholder={text.filter} />
            <ListCount list={list} format={text.count} />
          </div>
        )}
        empty={
          <EmptyState icon="groups" title={q === "" ? text.empty : text.noMatch}>
            {q === "" && text.emptyHint}
          </EmptyState>
        }
      />
    </Page>
  );
}
