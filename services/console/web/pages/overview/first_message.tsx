/** On a new node: the first message, by one button or by any of Kafka's clients. */
import { useState } from "react";
import type { Cluster } from "../../../api/cluster.ts";
import { path, request, RequestError } from "../../data/request.ts";
import { useCan } from "../../data/me.ts";
import { refresh, useResource } from "../../data/resource.ts";
import { go, linkTo } from "../../router.ts";
import { texts } from "../../text.ts";
import { Button } from "../../ui/button.tsx";
import { Problem } from "../../ui/notice.tsx";

const TOPIC = "greetings";

const useText = texts({
  title: "Write the first message",
  why: "Nothing has been written to this cluster yet. The button makes a topic called greetings, " +
    "writes a message to it and shows it to you.",
  write: "Write “hello”",
  orBy: "Or by any Kafka client, for example kcat:",
  hello: "hello",
}, {
  title: "写入第一条消息",
  why: "这个集群还没有任何消息。点击按钮会创建名为 greetings 的主题，写入一条消息并显示出来。",
  write: "写入“你好”",
  orBy: "也可以使用任意 Kafka 客户端，例如 kcat：",
  hello: "你好",
});

export function FirstMessage() {
  const text = useText();
  const canCreate = useCan("admin");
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
      go(linkTo(["topics", TOPIC, "messages"]));
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      setError(error);
    }
  };
  return (
    <section className="card first">
      <h2>{text.title}</h2>
      <p>{text.why}</p>
      {canCreate && (
        <div>
          <Button kind="main" icon="write" onClick={() => void write()}>{text.write}</Button>
        </div>
      )}
      {error && <Problem error={error} />}
      <p className="muted">{text.orBy}</p>
      <pre className="code">
        echo '{text.hello}' | kcat -b {node?.host ?? "127.0.0.1"}:{node?.port ?? 9092} -P -t {TOPIC}
      </pre>
    </section>
  );
}
