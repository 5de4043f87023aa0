import type { PageProps } from "../places.ts";
import { TopicList } from "./topics/list.tsx";
import { TopicPage } from "./topics/topic.tsx";

export default function Topics({ rest: [name, tab] }: PageProps) {
  return name === undefined ? <TopicList /> : <TopicPage name={name} tab={tab} />;
}
