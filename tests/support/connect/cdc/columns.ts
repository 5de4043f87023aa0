/** A column of every type that the PostgreSQL source supports, with ordinary and extreme values. */

/** A type and its values, as the contents of SQL strings. */
export type TypeCase = readonly [type: string, ...values: readonly string[]];

export const CREATE_TYPES = `
  CREATE EXTENSION hstore; CREATE EXTENSION citext; CREATE EXTENSION ltree;
  CREATE TYPE mood AS ENUM ('sad', 'ok', 'it''s, fine');
  CREATE DOMAIN price AS numeric(8, 3); CREATE DOMAIN net_price AS price;
  CREATE DOMAIN label AS varchar(10); CREATE DOMAIN moment AS timestamp(3);
  CREATE DOMAIN feeling AS mood; CREATE DOMAIN numbers AS int[];
  CREATE TYPE pair AS (a int, b text);`;

export const NUMBERS: readonly TypeCase[] = [
  ["numeric(10,2)", "1.28", "-1.29", "0", "99999999.99", "NaN"],
  ["numeric(40)", "1", "-1234567890123456789012345678901234567890", "0"],
  ["numeric", "1.2800", "-1000", "0.000", "1e-20", "NaN", "Infinity", "-Infinity"],
  ["numeric(6,2)[]", "{1.5,NULL,-2}", "{}"],
  ["numeric[]", "{1.50,100}"],
  ["money", "1234.56", "-1234.56", "0", "92233720368547758.07"],
  ["price", "1.5"],
  ["net_price", "-2.25"],
  ["numeric(3,5)", "0.00123"],
];

const TIMES = ["13:14:15.123456", "00:00:00", "23:59:59.999", "24:00:00", "01:02:03.5"];
const TIMESTAMPS = [
  "2024-02-29 13:14:15.123456",
  "1969-12-31 23:59:59.9995",
  "1970-01-01 00:00:00",
  "1700-01-01 00:00:00.5",
  "infinity",
  "-infinity",
];
const DISTANT = ["0001-01-01 00:00:00", "0044-03-15 12:00:00 BC", "12345-06-07 08:09:10.11"];

export const TEMPORALS: readonly TypeCase[] = [
  ["date", "2024-02-29", "1969-12-31", "1500-01-01", "0044-03-15 BC", "infinity", "-infinity"],
  ["time", ...TIMES],
  ["time(3)", ...TIMES],
  ["time(0)", "13:14:15"],
  ["timestamp", ...TIMESTAMPS],
  ["timestamp(3)", ...TIMESTAMPS],
  ["timestamp(4)", ...DISTANT],
  ["timestamp(0)", "2024-02-29 13:14:15"],
  ["timestamptz", "2024-02-29 13:14:15.12+05:30", ...TIMESTAMPS.slice(1)],
  ["timestamptz(3)", "2024-02-29 13:14:15.12+00", ...DISTANT],
  ["timestamptz(0)", "2024-02-29 13:14:15+00"],
  ["timetz", "13:14:15.5+02", "00:30:00+05:30", "23:00:00.000001-03", "24:00:00+00", "12:00:00Z"],
  [
    "interval",
    "1 year 2 mons 3 days 04:05:06.78",
    "-1 year -2 mons +3 days -04:05:06.000001",
    "0",
    "1000 hours",
    "-0.5 seconds",
    "1 mon",
  ],
  ["date[]", "{2024-02-29,NULL}"],
  ["time[]", "{13:14:15.123456}"],
  ["timetz[]", "{13:14:15.5+02}"],
  ["timestamp[]", '{"2024-02-29 13:14:15.123456",infinity}'],
  ["timestamp(3)[]", '{"2024-02-29 13:14:15.123"}'],
  ["timestamptz[]", '{"2024-02-29 13:14:15.12+01"}'],
  ["moment", "2024-02-29 13:14:15.123"],
];

export const BINARIES: readonly TypeCase[] = [
  ["bytea", "\\x00fffe5c", ""],
  ["bytea[]", '{"\\\\x00ff",NULL}'],
  ["hstore", 'b=>1, "a \\"x\\""=>NULL, zz=>"é\\\\", aaa=>""', ""],
  ["hstore[]", '{"a=>1"}'],
];

export const OTHERS: readonly TypeCase[] = [
  ["boolean", "t", "f"],
  ["smallint", "-32768", "32767"],
  ["integer", "-2147483648", "2147483647"],
  ["bigint", "-9223372036854775808", "9223372036854775807"],
  ["oid", "4294967295"],
  ["real", "1.1", "-3.4028235e38", "1e-45", "NaN", "Infinity", "-0"],
  ["double precision", "0.1", "1.7976931348623157e308", "5e-324", "NaN", "-Infinity", "-0"],
  ["text", "tab\tline\nreturn\rslash\\ \\N \b\f\v", "", "é漢😀", "\\N"],
  ["varchar(5)", "abc"],
  ["char(5)", "ab"],
  ['"char"', "x"],
  ["citext", "MiXed"],
  ["ltree", "a.b.c"],
  ["uuid", "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"],
  ["json", '{"b": 12345678901234567890.10,  "a": []}', "null"],
  ["jsonb", '{"b": 12345678901234567890.10,  "a": "\\n"}'],
  ["xml", "<a>b</a>"],
  ["mood", "ok", "it's, fine"],
  ["feeling", "sad"],
  ["label", "short"],
  ["bit(1)", "1", "0"],
  ["bit(12)", "101000000011", "000000000001", "000000000000"],
  ["varbit", "101", "100000000", "0"],
  ["varbit(20)", "101", ""],
  ["point", "(1.5,-2)"],
  ["box", "((0,0),(1,2))"],
  ["lseg", "((0,0),(1,2))"],
  ["path", "((0,0),(1,2),(3,1))", "[(0,0),(1,2)]"],
  ["polygon", "((0,0),(1,2),(3,1))"],
  ["circle", "<(1,2),3>"],
  ["line", "{1,2,3}"],
  ["tsvector", "a:1 fat:2"],
  ["inet", "192.0.2.1", "2001:db8::1/64"],
  ["cidr", "192.0.2.0/24"],
  ["macaddr", "08:00:2b:01:02:03"],
  ["macaddr8", "08:00:2b:01:02:03:04:05"],
  ["int4range", "[1,5]", "empty"],
  ["int8range", "(,5)"],
  ["numrange", "[1.50,2)"],
  ["daterange", "[2024-01-01,2024-02-01)"],
  ["tsrange", "[2024-01-01 10:00,2024-02-01)"],
  ["tstzrange", "[2024-01-01 10:00+02,)"],
  ["boolean[]", "{t,f,NULL}"],
  ["smallint[]", "{1,-2}"],
  ["integer[]", "{1,NULL,3}", "{}", "[2:3]={4,5}"],
  ["bigint[]", "{9223372036854775807}"],
  ["oid[]", "{1}"],
  ["real[]", "{1.1}"],
  ["double precision[]", "{0.1,NaN}"],
  ["text[]", '{a,"b c","NULL",NULL,"","q\\"\\\\,{}"}'],
  ["varchar(5)[]", "{a}"],
  ["char(2)[]", "{a}"],
  ["citext[]", "{A}"],
  ["ltree[]", "{a.b}"],
  ["uuid[]", "{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11}"],
  ["json[]", '{"{\\"a\\": 1}"}'],
  ["jsonb[]", '{"{\\"a\\": 1}"}'],
  ["mood[]", "{sad,ok}"],
  ["inet[]", "{192.0.2.1}"],
  ["int4range[]", '{"[1,5)"}'],
  ["numbers", "{1,2}"],
];

/** Debezium omits these columns unless `include.unknown.datatypes` is set. */
export const UNKNOWNS: readonly TypeCase[] = [
  ["pair", '(1,"a b")'],
  ["pg_lsn", "1/A"],
  ["tsquery", "a & b"],
  ["int4multirange", "{[1,3),[5,7)}"],
];

/** Debezium omits these columns although it supports their elements. */
export const OMITTED_ARRAYS: readonly TypeCase[] = [
  ["interval[]", "{1 hour}"],
  ["money[]", "{1}"],
  ["xml[]", "{<a/>}"],
  ["point[]", '{"(1,2)"}'],
  ["varbit[]", "{101}"],
  ["name[]", "{a}"],
];

/** Column types with their defaults. */
export const DEFAULTS: readonly string[] = [
  "serial",
  "bigserial",
  "int GENERATED BY DEFAULT AS IDENTITY",
  "int NOT NULL DEFAULT 5",
  "int DEFAULT -5",
  "int DEFAULT 1 + 2",
  "smallint DEFAULT 7",
  "bigint DEFAULT 9223372036854775807",
  "real DEFAULT 1.1",
  "double precision DEFAULT -0.5",
  "double precision DEFAULT random() * 0",
  "numeric(6,2) DEFAULT 1.5",
  "numeric(6,2) DEFAULT 0",
  "numeric DEFAULT 1.5",
  "boolean NOT NULL DEFAULT true",
  "boolean DEFAULT false",
  "text DEFAULT 'it''s'",
  "text DEFAULT upper('a')",
  "varchar(5) NOT NULL DEFAULT ''",
  "varchar(5) DEFAULT NULL",
  "char(3) DEFAULT 'a'",
  "jsonb DEFAULT '{\"a\":1}'",
  "json DEFAULT json_build_array()",
  "xml DEFAULT '<a/>'",
  "uuid DEFAULT md5('a')::uuid",
  "uuid DEFAULT 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'",
  "date DEFAULT '2024-02-29'",
  "date DEFAULT make_date(2024, 1, 1)",
  "time DEFAULT '01:02:03'",
  "timetz DEFAULT '01:02:03Z'",
  "timestamp DEFAULT '2024-02-29 01:02:03.5'",
  "timestamp(3) DEFAULT make_timestamp(2024, 1, 1, 0, 0, 0)",
  "timestamptz DEFAULT '2024-02-29 01:02:03+01'",
  "timestamptz DEFAULT to_timestamp(1)",
  "interval DEFAULT '1 hour'",
  "interval DEFAULT make_interval(1)",
  "bit(1) DEFAULT B'1'",
  "bit(4) DEFAULT B'0101'",
  "mood DEFAULT 'ok'",
  "bytea DEFAULT '\\x01'",
  "money DEFAULT 1",
  "inet DEFAULT '192.0.2.1'",
  "int[] DEFAULT '{1}'",
  "price DEFAULT 1",
  "citext DEFAULT 'a'",
  "numeric(6,2) DEFAULT -1.5",
  "varbit DEFAULT B'11'",
  "text DEFAULT 'a' || 'b'",
];
