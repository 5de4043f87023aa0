import type { RouteProps } from "../router.ts";
import { TopicList } from "./topics/list.tsx";
import { TopicPage } from "./topics/topic.tsx";

export default function Topics({ rest: [name, tab] }: RouteProps) {
  return name === undefined ? <TopicList /> : <TopicPage name={name} tab={tab} />;
}
