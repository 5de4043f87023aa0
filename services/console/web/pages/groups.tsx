import type { PageProps } from "../places.ts";
import { GroupPage } from "./groups/group.tsx";
import { GroupList } from "./groups/list.tsx";

export default function Groups({ rest: [id] }: PageProps) {
  return id === undefined ? <GroupList /> : <GroupPage id={id} />;
}
