/** A message as large as a caller may send, or one with a large answer, and where it goes. */
export interface LargeMessage {
  readonly title: string;
  readonly path: string;
  readonly type: "application/json" | "application/proto";
  readonly body: Uint8Array<ArrayBuffer>;
}

const bytesMax = 4_000_000;
const queryLatest = "/mon.v1.QueryService/QueryLatest";
const push = "/mon.v1.MonitorService/Push";

/** Returns messages with lists as long as the size limit allows, the largest valid batch, and queries over what that stored. */
export function largeMessages(): readonly LargeMessage[] {
  const json = (
    title: string,
    path: string,
    before: string,
    element: string,
    after: string,
    between = ",",
  ): LargeMessage => {
    const rest = bytesMax - before.length - after.length;
    const count = Math.floor(rest / (element.length + between.length));
    const body = textBody(before + (element + between).repeat(count - 1) + element + after);
    return { title: `${title}, JSON`, path, type: "application/json", body };
  };
  const binary = (title: string, path: string, element: readonly number[]): LargeMessage => {
    const body = new Uint8Array(bytesMax - (bytesMax % element.length)).map(
      (_, i) => element[i % element.length]!,
    );
    return { title: `${title}, Protobuf`, path, type: "application/proto", body };
  };
  const samples = Array.from({ length: 10_000 }, (_, i) => ({ name: `metric_${i}`, value: i }));
  const batch = JSON.stringify({ reports: [{ hostId: "bench", timestampMs: Date.now(), samples }] });
  const expressions = Array.from({ length: 60 }, (_, i) => ({
    label: `l${i}`,
    type: "MATCH_TYPE_REGEXP",
    value: `${i}([a-z]+_|[^\\d]x?){3,9}`,
  }));
  return [
    {
      title: "10,000 samples, JSON: stored",
      path: push,
      type: "application/json",
      body: textBody(batch),
    },
    { title: "all last values, JSON", path: queryLatest, type: "application/json", body: textBody("{}") },
    {
      title: "60 regular expressions, JSON",
      path: queryLatest,
      type: "application/json",
      body: textBody(JSON.stringify({ matchers: expressions })),
    },
    json("white space", push, '{"reports":[', " ".repeat(1_000), "]}", ""),
    json("escapes", push, '{"reports":[{"hostId":"', "\\u0041", '"}]}', ""),
    json("empty samples", push, '{"reports":[{"hostId":"bench","samples":[', "{}", "]}]}"),
    json("empty labels", push, '{"reports":[{"samples":[{"labels":[', "{}", "]}]}]}"),
    json("hosts of a query", queryLatest, '{"hosts":[', '""', "]}"),
    // Each element is an empty field 1 or 3.
    binary("empty reports", push, [0x0a, 0]),
    binary("matchers of a query", queryLatest, [0x1a, 0]),
    // A report of 126 bytes: 63 empty samples.
    binary("reports of empty samples", push, [
      0x0a,
      126,
      ...Array.from({ length: 63 }, () => [0x1a, 0]).flat(),
    ]),
  ];
}

function textBody(text: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(Buffer.from(text));
}
