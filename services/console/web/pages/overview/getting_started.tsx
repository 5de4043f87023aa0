/** Shown on an empty cluster: produce the first record with one click, or with any Kafka client. */
import { useState } from "react";
import type { Cluster } from "../../../api/cluster.ts";
import { path, request, RequestError } from "../../data/request.ts";
import { useHasRole } from "../../data/me.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { linkTo, navigate } from "../../router.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";

const TOPIC = "greetings";

const useText = texts({
  title: "Produce your first record",
  description:
    "This cluster has no topics yet. Create a topic named greetings, produce a record to " +
    "it and view the result in one click.",
  produce: "Produce “hello”",
  useClient: "Or use any Kafka client, such as kcat:",
  hello: "hello",
}, {
  title: "生产第一条消息",
  description: "集群中还没有主题。点击按钮即可创建 greetings 主题、生产一条消息并查看。",
  produce: "生产“你好”",
  useClient: "也可以使用任意 Kafka 客户端，例如 kcat：",
  hello: "你好",
});

export function GettingStarted() {
  const text = useText();
  const canCreate = useHasRole("admin");
  const { data: cluster } = useResource<Cluster>("cluster");
  const [error, setError] = useState<RequestError | null>(null);
  const node = cluster?.nodes.find(({ id }) => id === cluster.nodeId);

  const write = async () => {
    setError(null);
    try {
      await request("topics", { method: "POST", body: { name: TOPIC } });
      const body = { records: [{ value: { data: text.hello } }] };
      await request(path("topics", TOPIC, "records"), { method: "POST", body });
      void refresh("cluster");
      navigate(linkTo(["topics", TOPIC, "messages"]));
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      setError(error);
    }
  };
  return (
    <section className="card getting-started">
      <h2>{text.title}</h2>
      <p>{text.description}</p>
      {canCreate && (
        <div>
          <Button kind="primary" icon="write" onClick={() => void write()}>{text.produce}</Button>
        </div>
      )}
      {error && <ErrorNotice error={error} />}
      <p className="muted">{text.useClient}</p>
      <pre className="code">
        echo '{text.hello}' | kcat -b {node?.host ?? "127.0.0.1"}:{node?.port ?? 9092} -P -t {TOPIC}
      </pre>
    </section>
  );
}
