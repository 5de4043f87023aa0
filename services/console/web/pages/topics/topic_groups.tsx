import { EmptyState } from "../../ui/notice.tsx";
import { texts } from "../../text.ts";
import { GroupGrid } from "../groups/grid.tsx";

const useText = texts({
  empty: "No consumer groups",
  emptyHint: "A group appears here after it commits an offset for this topic.",
}, {
  empty: "暂无消费组",
  emptyHint: "消费组提交此主题的位移后，就会显示在这里。",
});

export function TopicGroups({ topic }: { readonly topic: string }) {
  const text = useText();
  return (
    <GroupGrid
      query={{ topic }}
      empty={<EmptyState icon="groups" title={text.empty}>{text.emptyHint}</EmptyState>}
    />
  );
}
