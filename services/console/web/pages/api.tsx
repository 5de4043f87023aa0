/** The API page: links to the reference, and examples to get started. */
import { API_URL } from "../data/request.ts";
import { useMe } from "../data/me.ts";
import { texts } from "../text.ts";
import { LinkButton } from "../ui/button.tsx";
import { Page } from "../ui/page.tsx";

const useText = texts({
  title: "API",
  description:
    "Everything in this console is also available through the REST API. 64-bit integers " +
    "are strings, errors use Kafka's error names, and dryRun=true previews a change " +
    "without applying it.",
  docs: "API reference",
  openapi: "OpenAPI spec",
  examples: "Examples",
  list: "List topics by size",
  produce: "Produce a record",
  read: "Read the latest records",
  authentication: "Authentication",
  role: (user: string, role: string) => `You are ${user}, with the ${role} role.`,
  keys: "Remote clients need an API key. The key is shown only once, when you create it:",
}, {
  title: "API",
  description:
    "控制台的所有功能都可以通过 REST API 使用。64 位整数以字符串表示，错误沿用 Kafka 的错误名；加上 dryRun=true 可预览变更而不执行。",
  docs: "API 参考",
  openapi: "OpenAPI 规范",
  examples: "示例",
  list: "按大小列出主题",
  produce: "生产一条消息",
  read: "读取最新消息",
  authentication: "认证",
  role: (user: string, role: string) => `当前身份为 ${user}，角色为 ${role}。`,
  keys: "远程客户端需要 API 密钥。密钥仅在创建时显示一次：",
});

export default function Api() {
  const text = useText();
  const me = useMe();
  const url = API_URL.href;
  const examples = [
    [text.list, `curl '${url}topics?sort=bytes'`],
    [
      text.produce,
      `curl '${url}topics/greetings/records' \\\n  --json '{"records": [{"value": {"data": "hello"}}]}'`,
    ],
    [text.read, `curl '${url}topics/greetings/records?limit=5'`],
  ];
  return (
    <Page
      title={text.title}
      actions={
        <>
          <LinkButton kind="primary" href={`${url}docs`}>{text.docs}</LinkButton>
          <LinkButton href={`${url}openapi.json`}>{text.openapi}</LinkButton>
        </>
      }
    >
      <div className="page-body stack text-page">
        <p>{text.description}</p>
        <section className="stack-small">
          <h2>{text.examples}</h2>
          {examples.map(([title, command]) => (
            <div key={title} className="stack-small">
              <h3>{title}</h3>
              <pre className="code" tabIndex={0}>{command}</pre>
            </div>
          ))}
        </section>
        <section className="stack-small">
          <h2>{text.authentication}</h2>
          {me && <p>{text.role(me.user, me.role)}</p>}
          <p>{text.keys}</p>
          <pre className="code" tabIndex={0}>takhin api-key create my-program --role read</pre>
        </section>
      </div>
    </Page>
  );
}
