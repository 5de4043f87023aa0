/** The security page: ACLs, SCRAM users and quotas. */
import { linkTo, type RouteProps } from "../router.ts";
import { texts } from "../text.ts";
import { Page, Tabs } from "../ui/page.tsx";
import { Acls } from "./access/acls.tsx";
import { Quotas } from "./access/quotas.tsx";
import { Users } from "./access/users.tsx";

const useText = texts({
  access: "Security",
  acls: "ACLs",
  users: "Users",
  quotas: "Quotas",
}, {
  access: "安全",
  acls: "ACL",
  users: "用户",
  quotas: "配额",
});

const TABS = ["acls", "users", "quotas"] as const;

export default function Access({ rest: [tab] }: RouteProps) {
  const text = useText();
  const current = TABS.find((each) => each === tab) ?? "acls";
  return (
    <Page title={text.access}>
      <Tabs
        label={text.access}
        current={current}
        tabs={TABS.map((id) => ({ id, title: text[id], link: linkTo(["access", id]) }))}
      />
      {current === "acls" && <Acls />}
      {current === "users" && <Users />}
      {current === "quotas" && <Quotas />}
    </Page>
  );
}
