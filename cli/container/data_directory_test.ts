import { testCases } from "./testing/image.ts";

const META = "version=1\nnode.id=1\ncluster.id=a";
const TAKHIN_DATA = { "/var/lib/takhin/data/meta.properties": META };
const KAFKA_DATA = { "/var/lib/kafka/data/meta.properties": META };

testCases("container data directory", [
  ...[
    ["/var/lib/kafka/data", "/var/lib/kafka/data"],
    ["/var/lib/kafka", "/var/lib/kafka/data"],
    ["/bitnami", "/bitnami/kafka/data"],
    ["/bitnami/kafka", "/bitnami/kafka/data"],
    ["/tmp/kraft-combined-logs", "/tmp/kraft-combined-logs"],
    ["/tmp", "/var/lib/takhin/data"],
    ["/bitnami/kafka/config", "/var/lib/takhin/data"],
  ].map(([mount, directory]) => ({
    name: `a volume at ${mount} selects ${directory}`,
    mounts: [mount],
    values: { "log.dirs": directory },
  })),
  {
    name: "the volume with data is preferred",
    mounts: ["/var/lib/kafka/data"],
    files: TAKHIN_DATA,
    values: { "log.dirs": "/var/lib/takhin/data" },
  },
  {
    name: "data in two volumes is rejected",
    mounts: ["/var/lib/kafka/data"],
    files: { ...TAKHIN_DATA, ...KAFKA_DATA },
    error: /\/var\/lib\/takhin\/data and \/var\/lib\/kafka\/data both contain data/,
  },
  {
    name: "TAKHIN_LOG_DIRS overrides volumes and KAFKA_LOG_DIRS",
    mounts: ["/var/lib/kafka/data"],
    files: { ...TAKHIN_DATA, ...KAFKA_DATA },
    environment: { TAKHIN_LOG_DIRS: "/a", KAFKA_LOG_DIRS: "/b" },
    values: { "log.dirs": "/a" },
  },
  {
    name: "KAFKA_LOG_DIRS inside a volume applies without a warning",
    mounts: ["/data"],
    environment: { KAFKA_LOG_DIRS: "/data/kafka" },
    values: { "log.dirs": "/data/kafka" },
  },
  {
    name: "KAFKA_LOG_DIRS outside the volume applies with a warning",
    mounts: ["/var/lib/kafka/data"],
    environment: { KAFKA_LOG_DIRS: "/tmp/kraft-combined-logs" },
    values: { "log.dirs": "/tmp/kraft-combined-logs" },
    warnings: [/is not in a volume.*set it to \/var\/lib\/kafka\/data$/],
  },
  {
    name: "each log or metadata directory outside a volume causes a warning",
    mounts: ["/a"],
    environment: { KAFKA_LOG_DIRS: "/a,/b", KAFKA_METADATA_LOG_DIR: "/m" },
    warnings: [/^KAFKA_LOG_DIRS: \/b is not in/, /^KAFKA_METADATA_LOG_DIR: \/m is not in/],
  },
  {
    name: "KAFKA_LOG_DIRS cannot hide the data of a version that ignored it",
    files: TAKHIN_DATA,
    environment: { KAFKA_LOG_DIRS: "/tmp/kraft-combined-logs" },
    error: /^KAFKA_LOG_DIRS: the node would start empty/,
  },
  {
    name: "the volume overrides log.dirs in the --config file with a warning",
    files: { "/etc/takhin/container.properties": "log.dirs=/elsewhere" },
    values: { "log.dirs": "/var/lib/takhin/data" },
    warnings: [/container\.properties:1: the container stores its data in /],
  },
]);
