import { string, struct, unknown } from "../decode.ts";

/** etcd stores objects of up to 1.5 MiB by default, and their JSON is larger. */
const eventBytesMax = 32 * 1_048_576;

const decodeEvent = struct({ type: string, object: unknown });

/** Yields the events of a watch, which are lines of JSON. An incomplete last line is dropped, because the next watch repeats it. */
export async function* watchEvents(
  body: AsyncIterable<Buffer>,
): AsyncGenerator<{ type: string; object: unknown }> {
  let rest = Buffer.alloc(0);
  try {
    for await (const chunk of body) {
      rest = Buffer.concat([rest, chunk]);
      for (let end = rest.indexOf(10); end >= 0; end = rest.indexOf(10)) {
        if (end > 0) yield decodeEvent(JSON.parse(rest.toString("utf8", 0, end)));
        rest = rest.subarray(end + 1);
      }
      if (rest.length > eventBytesMax)
        throw new RangeError(`an event is larger than the limit of ${eventBytesMax} bytes`);
    }
  } catch (error) {
    // Load balancers close idle connections, which ends a watch like its timeout does.
    if (!(error instanceof Error && "code" in error && error.code === "ECONNRESET")) throw error;
  }
}
