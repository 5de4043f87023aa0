/** The first step of creating a connector: choosing its plugin. */
import type { ConnectorPlugins } from "../../../../api/connectors.ts";
import { useResource } from "../../../data/resource.ts";
import { linkTo } from "../../../router.ts";
import { texts } from "../../../text.ts";
import { LinkButton } from "../../../ui/button.tsx";
import { ErrorNotice } from "../../../ui/notice.tsx";
import { simpleName } from "../parts.tsx";

const useText = texts({
  choose: "Choose a plugin, or start from the JSON of an existing Kafka Connect connector.",
  paste: "Paste JSON",
  loading: "Loading plugins…",
  source: "Sources write to topics",
  sink: "Sinks read from topics",
}, {
  choose: "请选择插件，或从现有 Kafka Connect 连接器的 JSON 开始。",
  paste: "粘贴 JSON",
  loading: "正在加载插件…",
  source: "Source：写入主题",
  sink: "Sink：读取主题",
});

const usePluginTitles = texts({
  "io.debezium.connector.postgresql.PostgresConnector": "PostgreSQL change data capture",
  "io.debezium.connector.jdbc.JdbcSinkConnector": "PostgreSQL tables (Debezium's keys)",
  "io.confluent.connect.jdbc.JdbcSinkConnector": "PostgreSQL tables (Confluent's keys)",
  "io.confluent.connect.s3.S3SinkConnector": "S3 objects",
  "org.apache.iceberg.connect.IcebergSinkConnector": "Apache Iceberg tables",
  "io.aiven.kafka.connect.http.HttpSinkConnector": "HTTP endpoint",
  "org.apache.kafka.connect.file.FileStreamSourceConnector": "Lines of a file",
  "org.apache.kafka.connect.file.FileStreamSinkConnector": "Lines of a file",
}, {
  "io.debezium.connector.postgresql.PostgresConnector": "PostgreSQL 变更数据捕获（CDC）",
  "io.debezium.connector.jdbc.JdbcSinkConnector": "PostgreSQL 表（Debezium 配置项）",
  "io.confluent.connect.jdbc.JdbcSinkConnector": "PostgreSQL 表（Confluent 配置项）",
  "io.confluent.connect.s3.S3SinkConnector": "S3 对象",
  "org.apache.iceberg.connect.IcebergSinkConnector": "Apache Iceberg 表",
  "io.aiven.kafka.connect.http.HttpSinkConnector": "HTTP 端点",
  "org.apache.kafka.connect.file.FileStreamSourceConnector": "文件中的行",
  "org.apache.kafka.connect.file.FileStreamSinkConnector": "文件中的行",
});

export function PluginPicker() {
  const text = useText();
  const titles = new Map(Object.entries(usePluginTitles()));
  const { data, error, reload } = useResource<ConnectorPlugins>("connector-plugins");
  return (
    <div className="page-body stack">
      <div className="connector-bar">
        <p className="muted">{text.choose}</p>
        <LinkButton href={linkTo(["connectors"], { create: "json" })}>{text.paste}</LinkButton>
      </div>
      {error && <ErrorNotice error={error} onRetry={reload} />}
      {!data && !error && <p className="muted" role="status">{text.loading}</p>}
      {data &&
        (["source", "sink"] as const).map((type) => (
          <section key={type} className="stack-small">
            <h2>{text[type]}</h2>
            <div className="plugins">
              {data.plugins.filter((plugin) => plugin.type === type).map((plugin) => (
                <a
                  key={plugin.class}
                  className="card"
                  href={linkTo(["connectors"], { create: true, class: plugin.class })}
                >
                  <strong>{titles.get(plugin.class) ?? simpleName(plugin.class)}</strong>
                  <span className="field-hint">{plugin.class}</span>
                </a>
              ))}
            </div>
          </section>
        ))}
    </div>
  );
}
