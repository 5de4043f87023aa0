/** Settings of the brokers, and a search over all that there are. */
import type { Cluster } from "../../api/cluster.ts";
import type { ConfigEntity } from "../../api/configs.ts";
import { path } from "../data/request.ts";
import { refresh, useResource } from "../data/resource.ts";
import { linkTo, type RouteProps } from "../router.ts";
import { texts } from "../text.ts";
import { Problem } from "../ui/notice.tsx";
import { Page, Tabs } from "../ui/page.tsx";
import { ConfigSearch } from "./configs/search.tsx";
import { ConfigTable } from "./configs/table.tsx";

const useText = texts({
  configuration: "Configuration",
  all: "All brokers",
  node: (id: string) => `Node ${id}`,
  search: "Everything that is set",
}, {
  configuration: "配置",
  all: "所有节点",
  node: (id: string) => `节点 ${id}`,
  search: "全部已设置的项",
});

/** How the API calls the settings that all brokers share. */
const DEFAULT = "default";
const SET = "set";

function Entity({ name }: { readonly name: string }) {
  const resource = path("configs", "broker", name);
  const { data, error, reload } = useResource<ConfigEntity>(resource);
  return (
    <div className="page-body">
      {error && <Problem error={error} onRetry={reload} />}
      {data && (
        <ConfigTable
          kind="broker"
          entity={name}
          configs={data.configs}
          onChanged={() => void refresh("configs")}
        />
      )}
    </div>
  );
}

export default function Configuration({ rest: [place] }: RouteProps) {
  const text = useText();
  const { data: cluster } = useResource<Cluster>("cluster");
  const nodes = cluster?.nodes.filter(({ isBroker }) => isBroker).map(({ id }) => String(id)) ?? [];
  const current = place ?? nodes[0];
  return (
    <Page title={text.configuration}>
      <Tabs
        label={text.configuration}
        current={current}
        tabs={[
          ...nodes.map((id) => ({
            id,
            title: text.node(id),
            link: linkTo(["configuration", id]),
          })),
          { id: DEFAULT, title: text.all, link: linkTo(["configuration", DEFAULT]) },
          { id: SET, title: text.search, link: linkTo(["configuration", SET]) },
        ]}
      />
      {current === SET && <ConfigSearch />}
      {current !== undefined && current !== SET && <Entity key={current} name={current} />}
    </Page>
  );
}
