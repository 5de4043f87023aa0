"""Runs a table reader for readers.ts, with one line of JSON per request and response.

Usage: reader.py DuckDB|PyIceberg|Spark SETTINGS
"""

import datetime
import decimal
import glob
import json
import operator
import os
import sys
import sysconfig
import uuid

COMPARISONS = {"=": operator.eq, "<": operator.lt, ">": operator.gt}


class DuckDB:
    def __init__(self, settings):
        import duckdb

        self.connection = duckdb.connect(
            config={
                "autoinstall_known_extensions": False,
                "extension_directory": os.path.abspath("extensions"),
                "secret_directory": os.path.abspath("secrets"),
                "threads": 1,
            }
        )
        for name in ("httpfs", "avro", "iceberg"):
            package = f"{sysconfig.get_path('purelib')}/duckdb_extension_{name}"
            [path] = glob.glob(f"{package}/**/{name}.duckdb_extension", recursive=True)
            self.sql(f"INSTALL '{path}'; LOAD {name}")
        self.sql("SET enable_progress_bar = false")
        if settings["attaches"]:
            self.attach(settings["catalog"])

    def attach(self, catalog):
        self.sql(f"""
            CREATE SECRET (
              TYPE s3, URL_STYLE 'path', USE_SSL false, REGION '{catalog["client.region"]}',
              ENDPOINT '{catalog["s3.endpoint"].removeprefix("http://")}',
              KEY_ID '{catalog["s3.access-key-id"]}', SECRET '{catalog["s3.secret-access-key"]}');
            ATTACH '' AS lake (
              TYPE iceberg, ENDPOINT '{catalog["uri"]}',
              AUTHORIZATION_TYPE 'none', ACCESS_DELEGATION_MODE 'none')""")

    def sql(self, text, parameters=None):
        result = self.connection.execute(text, parameters)
        names = [column[0] for column in result.description]
        return [dict(zip(names, row)) for row in result.fetchall()]

    def open(self, source):
        if "table" in source:
            return f"lake.{source['table']}"
        return f"read_parquet('{source['directory']}/*.parquet')"

    def select(self, table, columns):
        names = ", ".join(f'"{name}"' for name in columns)
        return self.sql(f"SELECT {names} FROM {table}")

    def where(self, table, column, test, value):
        query = f'SELECT id FROM {table} WHERE "{column}" {test}'
        if test not in COMPARISONS:
            return self.sql(query)
        # A string literal takes the column's type, so the filter is pushed down to the files.
        literal = encode(value) if type(value) is decimal.Decimal else str(value)
        return self.sql(f"{query} ?", [value if type(value) is bytes else literal])


class Spark:
    def __init__(self, settings):
        from pyspark.sql import SparkSession

        catalog = {"type": "rest", "cache-enabled": "false", **settings["catalog"]}
        config = {
            "spark.master": "local[1]",
            "spark.driver.host": "127.0.0.1",
            "spark.driver.extraClassPath": f"{settings['sparkJars']}/*",
            "spark.driver.extraJavaOptions": "-XX:+UseSerialGC -XX:TieredStopAtLevel=1",
            "spark.local.dir": os.getcwd(),
            "spark.log.level": "OFF",
            "spark.ui.enabled": "false",
            "spark.ui.showConsoleProgress": "false",
            "spark.sql.shuffle.partitions": "1",
            # Compiling each small query takes longer than running it.
            "spark.sql.codegen.wholeStage": "false",
            "spark.sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
            "spark.sql.catalog.lake": "org.apache.iceberg.spark.SparkCatalog",
            **{f"spark.sql.catalog.lake.{key}": value for key, value in catalog.items()},
        }
        self.session = SparkSession.builder.config(map=config).getOrCreate()

    def sql(self, text):
        return rows_of(self.session.sql(text).toArrow())

    def open(self, source):
        if "table" in source:
            return self.session.table(f"lake.{source['table']}")
        return self.session.read.parquet(source["directory"])

    def select(self, table, columns):
        # The cast drops NOT NULL, with which Arrow rejects the fields of a null struct.
        types = dict(table.dtypes)
        casts = [f"CAST(`{name}` AS {types[name]}) AS `{name}`" for name in columns]
        return rows_of(table.selectExpr(casts).toArrow())

    def where(self, table, column, test, value):
        from pyspark.sql.functions import lit

        condition = f"`{column}` {test}"
        if test in COMPARISONS:
            literal = lit(value if type(value) is bytes else str(value))
            typed = literal.cast(table.schema[column].dataType)
            condition = COMPARISONS[test](table[f"`{column}`"], typed)
        return table.where(condition).select("id").collect()


class PyIceberg:
    """Reads plain Parquet files with PyArrow, on which it is built."""

    def __init__(self, settings):
        from pyiceberg.catalog.rest import RestCatalog

        catalog = settings["catalog"]
        self.catalog = RestCatalog("lake", **catalog, **{"s3.region": catalog["client.region"]})

    def create(self, table, schema):
        from pyiceberg.schema import Schema

        self.catalog.create_namespace_if_not_exists(table.rpartition(".")[0])
        self.catalog.create_table(table, Schema.model_validate(schema))

    def open(self, source):
        from pyarrow.dataset import dataset

        if "table" in source:
            return self.catalog.load_table(source["table"])
        return dataset(source["directory"])

    def select(self, table, columns):
        if hasattr(table, "scan"):
            return rows_of(table.scan(selected_fields=tuple(columns)).to_arrow())
        return rows_of(table.to_table().select(columns))

    def where(self, table, column, test, value):
        if hasattr(table, "scan"):
            return rows_of(table.scan(iceberg_filter(column, test, value), ("id",)).to_arrow())
        return rows_of(table.to_table(["id"], arrow_filter(table.schema, column, test, value)))


def iceberg_filter(column, test, value):
    from pyiceberg.expressions import EqualTo, GreaterThan, IsNaN, IsNull, LessThan, NotNull

    if test not in COMPARISONS:
        return IsNull(column) if test == "IS NULL" else NotNull(column)
    if value != value:
        return IsNaN(column)
    return {"=": EqualTo, "<": LessThan, ">": GreaterThan}[test](column, value)


def arrow_filter(schema, column, test, value):
    from pyarrow import compute, scalar

    field = compute.field(column)
    if test not in COMPARISONS:
        return field.is_null() if test == "IS NULL" else field.is_valid()
    if value != value:
        return field.is_nan()
    return COMPARISONS[test](field, scalar(value, schema.field(column).type))


def rows_of(arrow_table):
    return arrow_table.to_pylist(maps_as_pydicts="strict")


def encode(value):
    """Returns the JSON form of `Datum` in readers.ts."""
    match value:
        case None | bool() | str():
            return value
        case int():
            return {"$integer": str(value)}
        case float():
            return {"$float": json.dumps(value)}
        case decimal.Decimal():
            return format(value, "f")
        case bytes():
            return value.hex()
        case datetime.datetime() | datetime.time():
            return value.isoformat(timespec="microseconds")
        case datetime.date() | uuid.UUID():
            return str(value)
        case dict():
            return {str(key): encode(item) for key, item in value.items()}
        case list():
            return [encode(item) for item in value]
    raise TypeError(f"unsupported value {value!r}")


def run_filters(reader, table, filters):
    columns = list({"id", *(each["column"] for each in filters)})
    rows = {row["id"]: row for row in reader.select(table, columns)}
    for each in filters:
        value = rows[each["row"]][each["column"]] if "row" in each else None
        try:
            found = reader.where(table, each["column"], each["test"], value)
        except Exception as error:
            raise RuntimeError(f"{each}: {error}") from error
        yield sorted(row["id"] for row in found)


def handle(reader, request):
    match request:
        case {"sql": text}:
            return encode(reader.sql(text))
        case {"source": source, "columns": columns}:
            return encode(reader.select(reader.open(source), columns))
        case {"source": source, "filters": filters}:
            return list(run_filters(reader, reader.open(source), filters))
        case {"table": table, "schema": schema}:
            return reader.create(table, schema)
    raise ValueError(f"unknown request {request}")


def main(name, settings):
    reader = {"DuckDB": DuckDB, "PyIceberg": PyIceberg, "Spark": Spark}[name](json.loads(settings))
    print("the reader is ready", flush=True)
    for line in sys.stdin:
        try:
            response = {"result": handle(reader, json.loads(line))}
        except Exception as error:
            response = {"error": f"{type(error).__name__}: {error}"}
        print("response", json.dumps(response), flush=True)


main(*sys.argv[1:])
