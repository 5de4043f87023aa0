/** Routes for topics. */
import { z } from "zod";
import { PAGE_LIMIT } from "../../api/common.ts";
import {
  ChangeQuery,
  NewTopic,
  PurgeTopicQuery,
  TopicChanged,
  TopicCreated,
  TopicDeleted,
  TopicDetails,
  TopicEmptied,
  TopicHistory,
  TopicPatch,
  TopicProducers,
  TopicProducersQuery,
  Topics,
  TopicsQuery,
} from "../../api/topics.ts";
import { paginate } from "../../state/page.ts";
import { describeProducers } from "../../state/topics/producers.ts";
import {
  changeTopic,
  createTopic,
  deleteTopic,
  purgeTopic,
  requireTopic,
} from "../../state/topics/topic_changes.ts";
import { topicDetails } from "../../state/topics/topic_details.ts";
import { topicsPage } from "../../state/topics/topic_rows.ts";
import { operation } from "../operation.ts";

const tag = "Topics";
const path = "/topics/{topic}";
const params = z.strictObject({
  topic: z.string().min(1).max(249).meta({ description: "Topic name", example: "orders" }),
});

const list = operation({
  method: "get",
  path: "/topics",
  tag,
  summary: "List topics",
  role: "view",
  query: TopicsQuery,
  response: Topics,
  run: ({ query: { limit = PAGE_LIMIT, ...query } }, { serviceHost, caller }) =>
    topicsPage(serviceHost, caller, { ...query, limit }),
});

const create = operation({
  method: "post",
  path: "/topics",
  tag,
  summary: "Create a topic",
  role: "admin",
  query: ChangeQuery,
  body: NewTopic,
  status: 201,
  response: TopicCreated,
  run: ({ query: { dryRun = false }, body }, context) => createTopic(context, body, dryRun),
});

const read = operation({
  method: "get",
  path,
  tag,
  summary: "Describe a topic's partitions and configs",
  role: "view",
  params,
  response: TopicDetails,
  run: ({ params: { topic } }, context) => topicDetails(context, topic),
});

const change = operation({
  method: "patch",
  path,
  tag,
  summary: "Add partitions or alter a topic's configs",
  role: "admin",
  params,
  query: ChangeQuery,
  body: TopicPatch,
  response: TopicChanged,
  run: ({ params: { topic }, query: { dryRun = false }, body }, context) =>
    changeTopic(context, topic, body, dryRun),
});

const remove = operation({
  method: "delete",
  path,
  tag,
  summary: "Delete a topic and its records",
  role: "admin",
  params,
  query: ChangeQuery,
  response: TopicDeleted,
  run: ({ params: { topic }, query: { dryRun = false } }, context) =>
    deleteTopic(context, topic, dryRun),
});

const purge = operation({
  method: "delete",
  path: `${path}/records`,
  tag,
  summary: "Delete all records of a topic, or those before an offset",
  role: "admin",
  params,
  query: PurgeTopicQuery,
  response: TopicEmptied,
  run({ params: { topic }, query: { dryRun = false, partition: partitions, before } }, context) {
    const range = { partitions, before: before === undefined ? before : Number(before) };
    return purgeTopic(context, topic, range, dryRun);
  },
});

const producers = operation({
  method: "get",
  path: `${path}/producers`,
  tag,
  summary: "List a topic's producers",
  description:
    "Lists the idempotent and transactional producers for which the partition leaders hold state.",
  role: "view",
  params,
  query: TopicProducersQuery,
  response: TopicProducers,
  async run({ params, query: { limit = PAGE_LIMIT, order = "asc", q = "", after } }, context) {
    const topic = requireTopic(context, params.topic);
    const text = q.toLowerCase();
    const { producers, unavailable } = await describeProducers(context, topic);
    const entries = producers
      .filter(({ producerId, transactionalId }) =>
        producerId.includes(text) || transactionalId?.toLowerCase().includes(text) === true
      )
      .map((item) => ({ item, value: item.partition, name: item.producerId }));
    const page = await context.serviceHost.scheduler.run(
      paginate(entries, { limit, order, after }),
    );
    return { ...page, unavailablePartitions: [...unavailable] };
  },
});

const history = operation({
  method: "get",
  path: `${path}/history`,
  tag,
  summary: "Get a topic's change history",
  description: "The history is read from the metadata log, so old changes eventually expire.",
  role: "view",
  params,
  response: TopicHistory,
  run({ params: { topic } }, context) {
    const { serviceHost, caller } = context;
    return serviceHost.reports.topicHistory(caller, requireTopic(context, topic));
  },
});

export const TOPIC_OPERATIONS = [list, create, read, change, remove, purge, producers, history];
