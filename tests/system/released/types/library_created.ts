/**
 * By specifier, the interfaces that a program can pass to the library, but obtains from the library
 * instead of implementing them. A new required member in one of these is not a breaking change.
 */
export const LIBRARY_CREATED: Readonly<Record<string, readonly string[]>> = {
  "takhin": [],
  "takhin/client": ["CodecTarget", "ConsumerRecord"],
  "takhin/queue": [],
  "takhin/connect": ["ConnectRecord", "Context", "SinkContext", "SinkRecord", "SourceContext"],
  "takhin/streams": [
    "CodecTarget",
    "GlobalTable",
    "SessionWindows",
    "Store",
    "StoredTable",
    "Stream",
    "Table",
    "TimeWindows",
    "Window",
    "WindowedTable",
  ],
};
