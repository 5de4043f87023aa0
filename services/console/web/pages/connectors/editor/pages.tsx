/** The pages that create a connector and edit its config. */
import type { ConnectorConfig } from "../../../../api/connectors.ts";
import { useMe } from "../../../data/me.ts";
import { path } from "../../../data/request.ts";
import { useUncached } from "../../../data/uncached.ts";
import { linkTo, useRoute } from "../../../router.ts";
import { texts } from "../../../text.ts";
import { EmptyState, PageError } from "../../../ui/notice.tsx";
import { Page } from "../../../ui/page.tsx";
import { ConnectorNotFound } from "../connector.tsx";
import { useConnectorText } from "../parts.tsx";
import { Editor } from "./editor.tsx";
import { PluginPicker } from "./plugin_picker.tsx";

const useText = texts(
  { adminOnly: "Creating a connector requires the admin role" },
  { adminOnly: "创建连接器需要 admin 角色" },
);

/** `create=json` starts in the JSON view, and `class` in the form of that plugin. */
export function CreateConnector() {
  const text = useText();
  const common = useConnectorText();
  const role = useMe()?.role;
  const { query } = useRoute();
  const className = query.get("class");
  const hasEditor = className !== null || query.get("create") === "json";
  const initial = new Map(className === null ? [] : [["connector.class", className]]);
  return (
    <Page title={common.create} breadcrumb={<a href="#/connectors">{common.connectors}</a>}>
      {role !== undefined && role !== "admin" && <EmptyState icon="key" title={text.adminOnly} />}
      {role === "admin" && hasEditor && <Editor key={className} initial={initial} stored={null} />}
      {role === "admin" && !hasEditor && <PluginPicker />}
    </Page>
  );
}

export function EditConnector({ name }: { readonly name: string }) {
  const common = useConnectorText();
  const { data, error, reload } = useUncached<ConnectorConfig>(path("connectors", name, "config"));
  if (error?.status === 404) return <ConnectorNotFound name={name} />;
  return (
    <Page title={common.editConfig} breadcrumb={<a href={linkTo(["connectors", name])}>{name}</a>}>
      {error && <PageError error={error} onRetry={reload} />}
      {data && <Editor initial={new Map(Object.entries(data.config))} stored={data} />}
    </Page>
  );
}
