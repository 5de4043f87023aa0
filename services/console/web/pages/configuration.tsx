/** The configuration page: broker configs, and a search across all overrides. */
import type { Cluster } from "../../api/cluster.ts";
import type { ConfigEntity } from "../../api/configs.ts";
import { path } from "../data/request.ts";
import { refresh, useResource } from "../data/resource.ts";
import { linkTo, type RouteProps } from "../router.ts";
import { texts } from "../text.ts";
import { ErrorNotice } from "../ui/notice.tsx";
import { Page, Tabs } from "../ui/page.tsx";
import { ConfigSearch } from "./configs/search.tsx";
import { ConfigTable } from "./configs/table.tsx";

const useText = texts({
  configuration: "Configuration",
  clusterDefaults: "Cluster defaults",
  broker: (id: string) => `Broker ${id}`,
  overrides: "All overrides",
  defaultsHint:
    "These defaults apply to all brokers. Read-only and per-broker configs are on each broker's tab.",
  brokerHint: (id: string) => `Changes on this tab apply to broker ${id} only.`,
}, {
  configuration: "配置",
  clusterDefaults: "集群默认",
  broker: (id: string) => `Broker ${id}`,
  overrides: "全部覆盖项",
  defaultsHint: "这些默认值适用于所有 Broker。只读配置和单个 Broker 的配置见各 Broker 的标签页。",
  brokerHint: (id: string) => `此标签页的修改仅对 Broker ${id} 生效。`,
});

/** The API's entity name for cluster-wide broker defaults. */
const DEFAULT = "default";
const SET = "set";

function BrokerConfigs({ name }: { readonly name: string }) {
  const text = useText();
  const resource = path("configs", "broker", name);
  const { data, error, reload } = useResource<ConfigEntity>(
    name === DEFAULT ? `${resource}?unset=true` : resource,
  );
  return (
    <div className="page-body">
      <p className="muted config-scope">
        {name === DEFAULT ? text.defaultsHint : text.brokerHint(name)}
      </p>
      {error && <ErrorNotice error={error} onRetry={reload} />}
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

export default function Configuration({ rest: [tab] }: RouteProps) {
  const text = useText();
  const { data: cluster } = useResource<Cluster>("cluster");
  const nodes = cluster?.nodes.filter(({ isBroker }) => isBroker).map(({ id }) => String(id)) ?? [];
  const current = tab ?? DEFAULT;
  return (
    <Page title={text.configuration}>
      <Tabs
        label={text.configuration}
        current={current}
        tabs={[
          { id: DEFAULT, title: text.clusterDefaults, link: linkTo(["configuration", DEFAULT]) },
          ...nodes.map((id) => ({
            id,
            title: text.broker(id),
            link: linkTo(["configuration", id]),
          })),
          { id: SET, title: text.overrides, link: linkTo(["configuration", SET]) },
        ]}
      />
      {current === SET && <ConfigSearch />}
      {current !== SET && <BrokerConfigs key={current} name={current} />}
    </Page>
  );
}
