/** The same by programs: where the API is, with a few lines to begin with. */
import { API_URL } from "../data/request.ts";
import { useMe } from "../data/me.ts";
import { texts } from "../text.ts";
import { LinkButton } from "../ui/button.tsx";
import { Page } from "../ui/page.tsx";

const useText = texts({
  title: "API",
  about:
    "Everything on these pages can be done by HTTP, too. 64-bit numbers are texts, errors have " +
    "Kafka's names, and with dryRun=true a change only tells what it would do.",
  docs: "All routes",
  openapi: "OpenAPI document",
  try: "Try it",
  list: "Topics, the largest first",
  write: "Write a message",
  read: "Read the newest messages",
  you: "You",
  role: (user: string, role: string) => `${user}, with the role ${role}.`,
  keys: "Programs on other machines need a key, which is shown once:",
}, {
  title: "API",
  about: "这些页面上的所有操作也可以通过 HTTP 完成。64 位数字以文本表示，错误使用 Kafka 的名称；" +
    "加上 dryRun=true 时只说明将要执行的操作，不做修改。",
  docs: "全部接口",
  openapi: "OpenAPI 文档",
  try: "试一试",
  list: "按大小列出主题",
  write: "写入一条消息",
  read: "读取最新消息",
  you: "当前身份",
  role: (user: string, role: string) => `${user}，角色 ${role}。`,
  keys: "其他机器上的程序需要密钥，密钥只显示一次：",
});

export default function Api() {
  const text = useText();
  const me = useMe();
  const url = API_URL.href;
  const examples = [
    [text.list, `curl '${url}topics?sort=bytes'`],
    [
      text.write,
      `curl '${url}topics/greetings/records' \\\n  --json '{"records": [{"value": {"data": "hello"}}]}'`,
    ],
    [text.read, `curl '${url}topics/greetings/records?limit=5'`],
  ];
  return (
    <Page
      title={text.title}
      actions={
        <>
          <LinkButton kind="main" href={`${url}docs`}>{text.docs}</LinkButton>
          <LinkButton href={`${url}openapi.json`}>{text.openapi}</LinkButton>
        </>
      }
    >
      <div className="page-body stack text-page">
        <p>{text.about}</p>
        <section className="stack-small">
          <h2>{text.try}</h2>
          {examples.map(([title, command]) => (
            <div key={title} className="stack-small">
              <h3>{title}</h3>
              <pre className="code" tabIndex={0}>{command}</pre>
            </div>
          ))}
        </section>
        <section className="stack-small">
          <h2>{text.you}</h2>
          {me && <p>{text.role(me.user, me.role)}</p>}
          <p>{text.keys}</p>
          <pre className="code" tabIndex={0}>takhin api-key create my-program --role read</pre>
        </section>
      </div>
    </Page>
  );
}
