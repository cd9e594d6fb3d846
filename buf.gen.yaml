version: v2
clean: true
plugins:
  - local: protoc-gen-es
    out: packages/proto/src/gen
    opt: [target=ts, import_extension=ts, erasable_syntax=true]
  # The transport has its own copy of its one service, so that its users need not install @mon/proto.
  - local: protoc-gen-es
    out: packages/raft-connect/src/gen
    opt: [target=ts, import_extension=ts, erasable_syntax=true]
    types: [mon.v1.RaftService]
