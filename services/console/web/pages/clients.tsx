/** The clients page: connections and transactions. */
import { linkTo, type RouteProps } from "../router.ts";
import { texts } from "../text.ts";
import { Page, Tabs } from "../ui/page.tsx";
import { Connections } from "./clients/connections.tsx";
import { Transactions } from "./clients/transactions.tsx";

const useText = texts({
  clients: "Clients",
  connections: "Connections",
  transactions: "Transactions",
}, {
  clients: "客户端",
  connections: "连接",
  transactions: "事务",
});

const TABS = ["connections", "transactions"] as const;

export default function Clients({ rest: [tab] }: RouteProps) {
  const text = useText();
  const current = TABS.find((each) => each === tab) ?? "connections";
  return (
    <Page title={text.clients}>
      <Tabs
        label={text.clients}
        current={current}
        tabs={TABS.map((id) => ({ id, title: text[id], link: linkTo(["clients", id]) }))}
      />
      {current === "connections" ? <Connections /> : <Transactions />}
    </Page>
  );
}
