import { texts } from "../text.ts";

export const usePlaceText = texts({
  overview: "Overview",
  topics: "Topics",
  groups: "Groups",
  schemas: "Schemas",
  configuration: "Configuration",
  clients: "Clients",
  access: "Access",
  api: "API",
  more: "More",
}, {
  overview: "概览",
  topics: "主题",
  groups: "消费组",
  schemas: "模式",
  configuration: "配置",
  clients: "客户端",
  access: "权限",
  api: "API",
  more: "更多",
});
