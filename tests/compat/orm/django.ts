/** Migrations that Django generates from store/models.py. */
import type { Application } from "./application.ts";

export const DJANGO: Application = {
  name: "Django",
  initial: {
    release: 0,
    sql: `
      INSERT INTO store_customer (token, name, email)
        VALUES ('seed1', 'Ada', 'ada@example.org'), ('seed2', 'Bob', NULL);
      INSERT INTO store_order (token, customer_id, net) VALUES ('seed1', 1, 9.5), ('seed2', 2, 0)`,
  },
  routine: {
    "add required, nullable and generated fields": {
      release: 1,
      sql: "UPDATE store_customer SET address = '192.0.2.1', is_staff = true WHERE id = 1",
    },
    "add models, relations and django.contrib.auth": {
      release: 2,
      sql: `
        INSERT INTO store_tag (token) VALUES ('seed1');
        INSERT INTO store_order_tags (order_id, tag_id) VALUES (1, 1), (2, 1)`,
    },
    "add indexes and constraints, and change null and max_length": {
      release: 3,
      sql: `
        UPDATE store_customer SET name = repeat('a', 200) WHERE id = 1;
        UPDATE store_order SET net = NULL WHERE id = 2;
        DELETE FROM store_order_tags WHERE order_id = 2`,
    },
    "vacuum, cluster and reindex": {
      sql: `
        VACUUM FULL store_customer, store_order;
        VACUUM (FREEZE, ANALYZE) store_order;
        CLUSTER store_tag USING store_tag_pkey;
        REINDEX TABLE CONCURRENTLY store_customer`,
    },
  },
  others: {
    "rename a field": { release: 4 },
    "change AutoField to BigAutoField": {
      release: 5,
      sql: "ALTER TABLE store_order ALTER id RESTART WITH 5000000000",
    },
    "remove a field": { release: 6 },
    "rename a table": { release: 7 },
  },
};
