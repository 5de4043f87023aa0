import { Empty } from "../../ui/notice.tsx";
import { texts } from "../../text.ts";
import { GroupGrid } from "../groups/grid.tsx";

const useText = texts({
  none: "No group reads this topic",
  why:
    "A group is seen here once it has committed an offset: when a consumer with a group id has read " +
    "something.",
}, {
  none: "没有消费组读取此主题",
  why: "带有消费组 ID 的消费者读取消息并提交位移后，就会显示在这里。",
});

export function TopicGroups({ topic }: { readonly topic: string }) {
  const text = useText();
  return (
    <GroupGrid
      query={{ topic }}
      empty={<Empty icon="groups" title={text.none}>{text.why}</Empty>}
    />
  );
}
