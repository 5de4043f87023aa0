/** The connectors before and after the topology, as requests for the Connect REST API. */
import type { Postgres } from "./postgres.ts";
import { revenue } from "./topology.ts";

/** Writes each change of the table `orders` to the topic `shop.public.orders`. */
export const source = ({ port, password }: Postgres) => ({
  name: "orders-source",
  config: {
    "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
    "database.hostname": "127.0.0.1",
    "database.port": String(port),
    "database.dbname": "postgres",
    "database.user": "postgres",
    "database.password": password,
    "table.include.list": "public.orders",
    "publication.autocreate.mode": "filtered",
    "topic.prefix": "shop",
    // The delete event itself has all that the topology needs.
    "tombstones.on.delete": "false",
    "key.converter": "JsonConverter",
    "key.converter.schemas.enable": "false",
    "value.converter": "JsonConverter",
    "value.converter.schemas.enable": "false",
  },
});

/** Keeps the latest total of each country and hour in the table `hourly_revenue`. */
export const sink = ({ port, password }: Postgres) => ({
  name: "revenue-sink",
  config: {
    "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
    "topics": revenue.name,
    "connection.url": `jdbc:postgresql://127.0.0.1:${port}/postgres`,
    "connection.username": "postgres",
    "connection.password": password,
    "collection.name.format": "hourly_revenue",
    "insert.mode": "upsert",
    "primary.key.mode": "record_value",
    "primary.key.fields": "country,hour",
    "key.converter": "StringConverter",
    "value.converter": "JsonConverter",
    "value.converter.schemas.enable": "false",
  },
});
