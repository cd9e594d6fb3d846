import { readExposition } from "@mon/prometheus";
import { bitsOf, type SeriesSamples, staleMarkerBits } from "@mon/prometheus/formats";
import { describe, expect, it } from "vitest";
import { type CsvOptions, openCsv } from "../src/import/csv/csv-file.ts";
import { formatSeries } from "../src/selector.ts";

const nowMs = Date.parse("2026-12-27T12:00:00Z");

async function* chunksOf(text: string | Buffer): AsyncGenerator<Buffer> {
  yield Buffer.from(text);
}

/** A line for each sample, sorted. */
async function linesOf(source: AsyncIterable<SeriesSamples>): Promise<string[]> {
  const lines = [];
  for await (const { labels, timestampsMs, values, hostId } of source) {
    const others = labels.filter(([name]) => name !== "__name__").map(([name, value]) => ({ name, value }));
    const series = formatSeries(
      new Map(labels).get("__name__")!,
      others.sort((a, b) => a.name.localeCompare(b.name)),
    );
    for (const [i, value] of values.entries()) {
      const text = bitsOf(values)[i] === staleMarkerBits ? "stale" : Object.is(value, -0) ? "-0" : value;
      lines.push(
        `${hostId === undefined ? "" : `${hostId}: `}${series} ${text} ${new Date(timestampsMs[i]!).toISOString()}`,
      );
    }
  }
  return lines.sort();
}

async function csv(text: string | Buffer, options: CsvOptions = {}): Promise<string[]> {
  const read = await openCsv(
    { content: () => chunksOf(text), nowMs, note: () => {} },
    { timezone: "UTC", ...options },
  );
  return await linesOf(read());
}

describe("CSV", () => {
  const expected = [
    'load{host="a"} 0.5 2026-12-24T18:30:00.000Z',
    'load{host="a"} 1234.5 2026-12-03T09:05:00.000Z',
  ];
  const rows = (first: string, second: string): string =>
    `time;metric;host;value\n${first};load;a;1234.5\n${second};load;a;0.5\n`;

  it.each([
    [
      "clean",
      "time,metric,host,value\n2026-12-03T09:05:00Z,load,a,1234.5\n2026-12-24T18:30:00Z,load,a,0.5\n",
    ],
    [
      "German Excel",
      "\ufeffMessung;;;\r\n;;;\r\nZeit;Metric;Host;Value\r\n03.12.2026 09:05;load;a;1.234,5\r\n24.12.2026 18:30;load;a;0,5\r\n;;;\r\n",
    ],
    [
      "US Excel",
      'Exported,12/27/2026\n\nTime,Metric,Host,Value\n12/3/26 9:05 AM,load,a,"1,234.50"\n12/24/26 6:30 PM,load,a,.5',
    ],
    [
      "Excel for Mac",
      "time\tmetric\thost\tvalue\r1796288700\tload\ta\t1 234,5\r1798137000\tload\ta\t5E-01\r",
    ],
    [
      "Grafana for Excel",
      'sep=,\n"Time","load{host=""a""}"\n2026-12-03 09:05:00,1234.5\n2026-12-10 00:00:00,\n2026-12-24 18:30:00,0.5\n',
    ],
    [
      "wide with a label",
      "Date, Time, host, load\n2026-12-03, 09:05, a, 1234.5\n2026-12-24, 18:30:00, a, 0.5\n",
    ],
    [
      "a data frame",
      ',timestamp,name,labels,value\n0,1796288700000,load,host=a,1234.5\n1,1798137000000,load,"{""host"":""a""}",0.5\n',
    ],
    [
      "joined files",
      '# a "comment\nvalue|series|ts\n1234.5|load{host="a"}|1796288700\nvalue|series|ts\n0.5|load{host="a"}|1798137000\n',
    ],
    ["a row of units", "time,host,load\nUTC,,ratio\n2026-12-03 09:05,a,1234.5\n2026-12-24 18:30,a,0.5\n"],
    ["offsets", rows("2026-12-03T10:05:00+01:00", "2026-12-24 13:30:00.000 -0500 EST")],
    ["names of months", rows("3-Dec-26 09:05", "Thu, December 24th, 2026 at 6:30:00 pm GMT")],
    ["the day first, as a later row shows", rows("03/12/2026 09:05", "24/12/2026 18:30")],
    ["the year first", rows("2026/12/3 9:05", "2026年12月24日 18:30")],
    ["serial dates", rows("46359,37847", "46380.770833333336")],
    ["compact times and nanoseconds", rows("20261203T090500Z", "1798137000000000000")],
  ])("reads the same samples from: %s", async (_, text) => {
    expect(await csv(text)).toEqual(expected);
  });

  it.each<[string, string, CsvOptions, string]>([
    [
      "time,a\n03/04/2026,1",
      "may be 2026-04-03 (--date-order dmy) or 2026-03-04 (--date-order mdy)",
      { dateOrder: "mdy" },
      "a 1 2026-03-04T00:00:00.000Z",
    ],
    [
      "time;a\n2026-12-24;1,234",
      "may be 1234 (--decimal point) or 1.234 (--decimal comma)",
      { decimal: "comma" },
      "a 1.234 2026-12-24T00:00:00.000Z",
    ],
    [
      "time;a\n2026-12-24;1.234",
      "may be 1.234 (--decimal point) or 1234 (--decimal comma)",
      { decimal: "comma" },
      "a 1234 2026-12-24T00:00:00.000Z",
    ],
    ["time,value\n2026-12-24,1.234", "--metric", { metric: "a" }, "a 1.234 2026-12-24T00:00:00.000Z"],
    [
      "time,cpu,a\n2026-12-24,0,1\n2026-12-24,1,",
      "--label-column",
      { labelColumn: ["cpu"] },
      'a{cpu="0"} 1 2026-12-24T00:00:00.000Z',
    ],
    [
      "time,a,b\n2026-12-24,1,3 GiB",
      '--ignore-column "b"',
      { ignoreColumn: ["B"] },
      "a 1 2026-12-24T00:00:00.000Z",
    ],
  ])("names the option that decides %j", async (text, problem, options, line) => {
    await expect(csv(text)).rejects.toThrow(problem);
    expect(await csv(text, options)).toEqual([line]);
  });

  it.each([
    ["2026-12-24,load,1\n2026-12-25,load,2", "found no header"],
    [
      "time,a\n2026-12-24,1\nTotal,1",
      'line 3: expected a timestamp such as 2026-12-24 18:00:00 or 1798135200, got "Total"',
    ],
    ["time,a\n2026-02-30,1", "line 2: expected a timestamp"],
    ["time,a\n1.79814E+12,1", "line 2: the timestamp 1.79814E+12 has lost digits"],
    ["time,a\n2026-12-24 18:00 CST,1", 'line 2: the time zone "CST"'],
    ["time,a\n13/01/2026,1\n01/13/2026,1", "line 2 has the day first"],
    ["time,a\n2026-12-24,1,5", "line 2: expected 2 cells as in the header, got 3: a cell with a comma"],
    ["time;a\n2026-12-24;1,5\n2026-12-25;1.5", "line 3 has a decimal point"],
    [
      "time,a,b\n2026-12-24,1,2\n2026-12-25,#DIV/0!,2",
      'line 3: expected a number in the column "a", got "#DIV/0!"',
    ],
    ["time,a,b\n2026-12-24,1,3.2 GiB", "save the values without formatting"],
    ["time,a,a\n2026-12-24,1,2", 'line 1: two columns have the title "a"'],
    ['time,a\n2026-12-24,1\n2026-12-25,"2\n', "line 3: a quote is never closed"],
    ["time,a\n2026-12-24 18:00,1\n2026-12-24 18:00,2", "line 3: an earlier row has another value"],
    [Buffer.from("time,host,a\n2026-12-24,é,1", "latin1"), "line 2: it is not UTF-8"],
  ])("names the cause in %j", async (text, problem) => {
    await expect(csv(text)).rejects.toThrow(problem);
  });

  it("reads times in a zone, and refuses one that its clocks show twice", async () => {
    const zone = { timezone: "Europe/Berlin" };
    expect(await csv("time,a\n2026-10-25 01:30,1\n2026-10-25 03:30,2", zone)).toEqual([
      "a 1 2026-10-24T23:30:00.000Z",
      "a 2 2026-10-25T02:30:00.000Z",
    ]);
    await expect(csv("time,a\n2026-10-25 02:30,1", zone)).rejects.toThrow(
      /^line 2: clocks in Europe\/Berlin show .* twice/,
    );
  });

  it.each(["up", "down"])(
    "tells the two hours apart by the rows before, when the times go %s",
    async (direction) => {
      const rows = ["01:00", "01:30", "02:00", "02:30", "02:00", "02:30", "03:00", "03:30"].map(
        (time, i) => `2026-10-25 ${time},${i}`,
      );
      const lines = await csv(["time,a", ...(direction === "up" ? rows : rows.toReversed())].join("\n"), {
        timezone: "Europe/Berlin",
      });
      expect(lines).toEqual(
        rows.map(
          (_, i) => `a ${i} ${new Date(Date.parse("2026-10-24T23:00Z") + i * 1_800_000).toISOString()}`,
        ),
      );
    },
  );

  it.each([
    ["Europe/Berlin", "2026-10-25T01:00Z"],
    ["Europe/Berlin", "2026-03-29T01:00Z"],
    ["Australia/Lord_Howe", "2026-04-04T15:00Z"],
  ])("reads local times at any step across the clock change in %s at %s", async (timezone, change) => {
    const local = new Intl.DateTimeFormat("sv", {
      timeZone: timezone,
      dateStyle: "short",
      timeStyle: "medium",
    });
    // The file begins near the change, just before it, or long before it.
    for (const step of [5, 30, 45, 60, 90, 120, 360, 1_440])
      for (const shift of [-50, -15, 0, 20])
        for (const rowsBefore of [0, 1, 14]) {
          const times = Array.from(
            { length: 30 },
            (_, i) => new Date(Date.parse(change) + 60_000 * (shift + step * (i - rowsBefore))),
          );
          const rows = times.map((time, i) => `${local.format(time)},${i}`);
          const lines = times.map((time, i) => `a ${i} ${time.toISOString()}`).sort();
          for (const ordered of [rows, rows.toReversed()])
            expect(await csv(["time,a", ...ordered].join("\n"), { timezone })).toEqual(lines);
        }
  });

  it("reads a daily time as its first occurrence, and a date as the start of its day", async () => {
    const daily = [23, 24, 25, 26, 27].map((day) => `2026-10-${day} 02:30,${day}`).join("\n");
    expect(await csv(`time,a\n${daily}`, { timezone: "Europe/Berlin" })).toContain(
      "a 25 2026-10-25T00:30:00.000Z",
    );
    expect(await csv("time,a\n2024-09-08,1", { timezone: "America/Santiago" })).toEqual([
      "a 1 2024-09-08T04:00:00.000Z",
    ]);
  });

  it("refuses a repeated time among rows that are not in order", async () => {
    const rows = ["01:00", "02:30", "00:00"].map((time) => `2026-10-25 ${time},1`).join("\n");
    await expect(csv(`time,a\n${rows}`, { timezone: "Europe/Berlin" })).rejects.toThrow(/^line 3: .* twice/);
  });

  const at = "2026-12-24T18:30:00.000Z";

  it("leaves out the columns that an option names, which must exist and not be the time", async () => {
    const text = `id,time,metric,value\n7,${at},a,1`;
    expect(await csv(text, { ignoreColumn: ["id"] })).toEqual([`a 1 ${at}`]);
    await expect(csv(text, { ignoreColumn: ["di"] })).rejects.toThrow('no column "di" for --ignore-column');
    await expect(csv(text, { ignoreColumn: ["time"] })).rejects.toThrow("which has the timestamps");
  });

  it("accepts two values within a millisecond, unless their times are equal", async () => {
    const text = (digit: number) =>
      `time,a\n2026-12-24 18:30:00.000001,1\n2026-12-24 18:30:00.00000${digit},2`;
    expect(await csv(text(2))).toEqual([`a 1 ${at}`, `a 2 ${at}`]);
    await expect(csv(text(1))).rejects.toThrow("an earlier row has another value");
  });

  it("reads every table of concatenated files whose columns differ", async () => {
    expect(await csv(`time,a\n${at},1\nb,time,c\n2,${at},3`)).toEqual([
      `a 1 ${at}`,
      `b 2 ${at}`,
      `c 3 ${at}`,
    ]);
  });

  it("reads Zabbix's history and trends, although an item's id looks like a spreadsheet's date", async () => {
    const history = "itemid,clock,value,ns\n46380,1798137000,1,999\n46380,1798137000,2,250999999";
    expect(await csv(history, { metric: "a" })).toEqual([
      `a{itemid="46380"} 1 ${at}`,
      'a{itemid="46380"} 2 2026-12-24T18:30:00.250Z',
    ]);
    expect(await csv("itemid,clock,num,value_min,value_max\n7,1798137000,60,1,2")).toEqual([
      `value_max{itemid="7"} 2 ${at}`,
      `value_min{itemid="7"} 1 ${at}`,
    ]);
  });

  it("reads the tables of InfluxDB 2, with a series for each field", async () => {
    const text = [
      "#group,false,false,true,true,false,false,true,true",
      "#datatype,string,long,dateTime:RFC3339,dateTime:RFC3339,dateTime:RFC3339,double,string,string",
      "#default,_result,,,,,,,",
      ",result,table,_start,_stop,_time,_value,_field,_measurement",
      `,,0,2026-12-01T00:00:00Z,2026-12-27T00:00:00Z,${at},1.5,used,mem`,
      "",
      "#group,false,false,false,false,true,true,true,true,true",
      ",result,table,_time,_value,_field,_measurement,host,name,tags",
      `,,1,${at},true,ok,disk,a,sda,ssd`,
      `,,2,${at},ext4,type,disk,a,sda,ssd`,
      "",
      "#group,false,false,false,true,true,false,false",
      ",result,table,_time,_measurement,core,idle,governor",
      `,,3,${at},cpu,0,97,powersave`,
    ].join("\r\n");
    expect(await csv(text)).toEqual([
      `cpu_idle{core="0"} 97 ${at}`,
      `disk_ok{host="a",name="sda",tags="ssd"} 1 ${at}`,
      `mem_used 1.5 ${at}`,
    ]);
    expect(await csv(text, { metric: "a" })).toContain(`a{_field="used",_measurement="mem"} 1.5 ${at}`);
  });

  it("reads Home Assistant's history, and counts the states that are text", async () => {
    const text = [
      "entity_id,state,last_changed,current_temperature,hvac_action",
      "sensor.power,unavailable,2026-12-24T18:00:00.000Z",
      `sensor.power,21.5,${at}`,
      `switch.pump,on,${at}`,
      `climate.hall,heat,${at},19,idle`,
    ].join("\n");
    const notes: string[] = [];
    const filtered: number[] = [];
    const read = await openCsv(
      { content: () => chunksOf(text), nowMs, note: (note) => notes.push(note) },
      {},
    );
    expect(await linesOf(read((samples) => filtered.push(samples)))).toEqual([
      `current_temperature{entity_id="climate.hall"} 19 ${at}`,
      `state{entity_id="sensor.power"} 21.5 ${at}`,
      `state{entity_id="switch.pump"} 1 ${at}`,
    ]);
    expect(filtered).toEqual([1, 1]);
    expect(notes).toContain('values that are text are filtered, such as "heat" in line 5');
  });

  it("makes Grafana's legends labels of the metric that an option names", async () => {
    expect(await csv('Time,web-1,"{instance=""b""}"\n1798137000000,1,2', { metric: "load" })).toEqual([
      'load{instance="b"} 2 2026-12-24T18:30:00.000Z',
      'load{series="web-1"} 1 2026-12-24T18:30:00.000Z',
    ]);
  });

  it("reads what monctl writes, with hosts and the bits of NaNs", async () => {
    const text =
      'host,series,time,time_ms,value,kind,nan\r\nweb-1,"a{b=""\\u003b\\n""}",x,1798137000001,NaN,gauge,0x7ff0000000000002\r\nweb-1,c,x,1798137000001,-0,,\r\n';
    expect(await csv(text)).toEqual([
      'web-1: a{b=";\\n"} stale 2026-12-24T18:30:00.001Z',
      "web-1: c -0 2026-12-24T18:30:00.001Z",
    ]);
  });
});

describe("Prometheus and OpenMetrics text", () => {
  const read = (text: string): Promise<string[]> => linesOf(readExposition(chunksOf(text)));

  it("has timestamps in milliseconds or seconds, quoted and escaped names, and the notes of an export", async () => {
    const text = [
      "# TYPE a counter",
      'a_total{b="\\"x"} 1 1798137000123',
      'a_total{b="\\"x"} +Inf 1798137001.001 # {trace="1"} 1',
      "# EOF",
      '{"c.d"} -0 1.798137e9',
      "U__e_2e_f__g 2 1798137000.0011",
      '# HELP mon_stale_1 h{i=\\"j k\\"} 1798137000.000',
    ];
    expect(await read(text.join("\r\n"))).toEqual([
      'a_total{b="\\"x"} 1 2026-12-24T18:30:00.123Z',
      'a_total{b="\\"x"} Infinity 2026-12-24T18:30:01.001Z',
      'h{i="j k"} stale 2026-12-24T18:30:00.000Z',
      '{"c.d"} -0 2026-12-24T18:30:00.000Z',
      '{"e.f_g"} 2 2026-12-24T18:30:00.001Z',
    ]);
  });

  it.each([
    ["a 1", "line 2: the sample a has no timestamp"],
    ["a 1 yesterday", "line 2: expected seconds or milliseconds"],
    ["a{b=c} 1 1798137000", "line 2: expected a sample such as"],
  ])("names the line of %j", async (line, problem) => {
    await expect(read(`a 1 1798137000\n${line}`)).rejects.toThrow(problem);
  });
});
