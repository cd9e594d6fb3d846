import { json } from "node:stream/consumers";
import { fromBinary } from "@bufbuild/protobuf";
import type { Entry, FSM, FsmSnapshot } from "@mon/raft";
import { CommandSchema } from "./gen/kv/v1/kv_pb.ts";

type Pairs = [string, string][];

/** The replicated state. Every member applies the same commands in the same order. */
export class State implements FSM<undefined> {
  values = new Map<string, string>();
  /** Raft knows members only by id, so the URLs of added members are replicated too. */
  urls = new Map<string, string>();

  apply(entries: readonly Entry[]): undefined[] {
    return entries.map(({ data }) => {
      const { change } = fromBinary(CommandSchema, data);
      if (change.case === "put") this.values.set(change.value.key, change.value.value);
      if (change.case === "setUrl") this.urls.set(change.value.id, change.value.url);
      return undefined;
    });
  }

  snapshot(): FsmSnapshot {
    const image = Buffer.from(JSON.stringify({ values: [...this.values], urls: [...this.urls] }));
    return { chunks: () => [image] };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    // Raft has verified that these are the bytes that `snapshot` wrote.
    const { values, urls } = (await json(chunks)) as { values: Pairs; urls: Pairs };
    this.values = new Map(values);
    this.urls = new Map(urls);
  }
}
