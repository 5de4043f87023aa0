/** Shows a connector's config, with its passwords hidden by default. */
import { useState } from "react";
import type { ConnectorConfig, ConnectorDetails } from "../../../api/connectors.ts";
import { path } from "../../data/request.ts";
import { useUncached } from "../../data/uncached.ts";
import { linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { Button, LinkButton } from "../../ui/button.tsx";
import { copyText } from "../../ui/copy.ts";
import { Checkbox } from "../../ui/field.tsx";
import { JsonText } from "../../ui/json.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";
import { formatConfig } from "./config_json.ts";
import { useConnectorText } from "./parts.tsx";
import { passwordKeysOf, usePluginKeys } from "./use_plugin_keys.ts";

const useText = texts({
  owner: (owner: string) => `The tasks run with the ACLs and quotas of ${owner}.`,
  copy: "Copy",
  copied: "Config copied as shown.",
  notCopied: "The browser denied access to the clipboard.",
}, {
  owner: (owner: string) => `任务以 ${owner} 的 ACL 和配额运行。`,
  copy: "复制",
  copied: "已按显示内容复制配置。",
  notCopied: "浏览器拒绝了剪贴板访问。",
});

export function ConfigView({ connector }: { readonly connector: ConnectorDetails }) {
  const text = useText();
  const common = useConnectorText();
  const { name, canAlter } = connector;
  const { data, error, reload } = useUncached<ConnectorConfig>(path("connectors", name, "config"));
  const plugin = usePluginKeys(connector.class);
  const [showsSecrets, setShowsSecrets] = useState(false);
  if (error) return <ErrorNotice error={error} onRetry={reload} />;
  // The definitions specify which values to hide.
  if (data === undefined || (plugin.data === undefined && plugin.error === null)) return null;
  const config = new Map(Object.entries(data.config));
  const passwordKeys = plugin.data
    ? passwordKeysOf(plugin.data.keys)
    : new Set([...config.keys()].filter((key) => key !== "name" && key !== "connector.class"));
  const json = formatConfig(config, showsSecrets ? null : passwordKeys);
  const copy = async () => showToast(await copyText(json) ? text.copied : text.notCopied);
  return (
    <>
      <div className="connector-bar">
        <p className="muted">{text.owner(data.owner)}</p>
        <Checkbox label={common.showSecrets} checked={showsSecrets} onChange={setShowsSecrets} />
        <Button icon="copy" onClick={() => void copy()}>{text.copy}</Button>
        {canAlter && (
          <LinkButton icon="write" href={linkTo(["connectors", name, "edit"])}>
            {common.editConfig}
          </LinkButton>
        )}
      </div>
      {plugin.error && <ErrorNotice error={plugin.error} onRetry={plugin.reload} />}
      <pre className="code"><JsonText json={json} /></pre>
    </>
  );
}
