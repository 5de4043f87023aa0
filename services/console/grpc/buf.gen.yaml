version: v2
clean: true
plugins:
  - local: ["deno", "run", "--no-config", "--allow-all", "npm:@bufbuild/protoc-gen-es@2.17.0"]
    out: generated
    opt: [target=ts, import_extension=ts]
