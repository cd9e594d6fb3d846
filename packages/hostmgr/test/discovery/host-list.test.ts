import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { HostList, hostListProblemText } from "../../src/discovery/host-list.ts";
import { HostRegistry, readHostList } from "../../src/hosts.ts";

/** Reads a list, and throws its first problem. */
function hostListOf(value: unknown) {
  const { hosts, problems } = readHostList(value);
  if (problems[0] !== undefined) throw new RangeError(hostListProblemText(problems[0]));
  return hosts;
}

describe("a list of hosts", () => {
  it("names hosts by id, by address, or by targets with labels in common", () => {
    const hosts = hostListOf([
      { hostId: "web-1", address: "10.0.0.7:7410", labels: { zone: "a" } },
      { hostId: "web-2" },
      { address: "[2001:db8::1]:7410" },
      { targets: ["10.0.0.8:7410", "db.example.org:7410"], labels: { job: "db" } },
    ]);
    expect(hosts.map(({ hostId, address }) => [hostId, address])).toEqual([
      ["web-1", "10.0.0.7:7410"],
      ["web-2", undefined],
      [undefined, "[2001:db8::1]:7410"],
      [undefined, "10.0.0.8:7410"],
      [undefined, "db.example.org:7410"],
    ]);
    expect(hosts.map(({ labels }) => [...labels.values()])).toEqual([["a"], [], [], ["db"], ["db"]]);
    expect(hostListOf([])).toEqual([]);
  });

  it.each([
    [undefined, "expected a list of hosts, got nothing"],
    [null, "expected a list of hosts, got nothing"],
    [{ targets: [] }, "expected a list of hosts, got a mapping"],
    ["web-1", "expected a list of hosts, got a string"],
    [["web-1"], "[0]: expected a mapping, got a string"],
    [[{}], "[0]: expected a hostId, an address or targets, got none"],
    [[{ hostid: "web-1" }], '[0]: expected hostId, address, labels, got "hostid"'],
    [[{ hostId: "web 1" }], "[0].hostId: expected 1 to 128 of A-Z a-z 0-9 . _ -"],
    [[{ hostId: 7 }], "[0].hostId: expected 1 to 128"],
    [[{ address: "10.0.0.7" }], '[0].address: expected host:port, got "10.0.0.7"'],
    [[{ address: "10.0.0.7:0" }], "[0].address: expected host:port"],
    [[{ address: "10.0.0.7:65536" }], "[0].address: expected host:port"],
    [[{ address: ";rm -rf /:22" }], "[0].address: expected host:port"],
    [[{ address: "http://169.254.169.254/:80" }], "[0].address: expected host:port"],
    [[{ targets: "10.0.0.7:1" }], "[0].targets: expected a list of addresses, got a string"],
    [[{ targets: ["10.0.0.7:1", 5] }], "[0].targets[1]: expected host:port, got 5"],
    [[{ targets: [], hostId: "web-1" }], '[0]: expected targets, labels, got "hostId"'],
    [
      [{ hostId: "a", labels: { "a b": "c" } }],
      '[0].labels: expected names of 1 to 128 of A-Z a-z 0-9 _, the first no digit, got "a b"',
    ],
    [
      [{ hostId: "a", labels: { zone: 7 } }],
      "[0].labels.zone: expected a text of at most 1024 characters, got 7",
    ],
    [[{ hostId: "a" }, { hostId: "a" }], "expected each host once, got a twice"],
    [[{ targets: ["a:1", "a:1"] }], "expected each host once, got a:1 twice"],
  ])("is not %j", (value, message) => {
    expect(() => hostListOf(value)).toThrow(message);
  });

  it("skips and reports invalid parts", () => {
    const { hosts, problems, problemCount } = readHostList([
      { targets: ["app_db_1:9100", "db-2", "10.0.0.8:9100"], labels: { job: "db", "a-b": "c" } },
      { hostId: "web-1", address: "web-1:0" },
      "web-2",
      { hostId: "web-3", address: "", labels: "" },
      { hostId: "web-3" },
      { targets: "" },
    ]);
    expect(hosts.map(({ hostId, address }) => hostId ?? address)).toEqual([
      "app_db_1:9100",
      "10.0.0.8:9100",
      "web-3",
    ]);
    expect([...hosts[0]!.labels]).toEqual([["job", "db"]]);
    expect(problems.map(hostListProblemText)).toEqual([
      '[0].labels: expected names of 1 to 128 of A-Z a-z 0-9 _, the first no digit, got "a-b"',
      '[0].targets[1]: expected host:port, got "db-2"',
      '[1].address: expected host:port, got "web-1:0"',
      "[2]: expected a mapping, got a string",
      "[4]: expected each host once, got web-3 twice",
    ]);
    expect(problemCount).toBe(5);
  });

  it("skips addresses that may not be connected to, and keeps hosts with an id", () => {
    const refusalOf = (host: string) => (host === "::1" ? "::1 is loopback" : undefined);
    const value = [{ hostId: "a", address: "[::1]:1" }, { targets: ["[::1]:2", "b:1"] }];
    const { hosts, problems } = readHostList(value, refusalOf);
    expect(hosts.map(({ hostId, address }) => [hostId, address])).toEqual([
      ["a", undefined],
      [undefined, "b:1"],
    ]);
    expect(problems.map(hostListProblemText)).toEqual([
      '[0].address: expected an address that may be connected to, got "[::1]:1": ::1 is loopback',
      '[1].targets[0]: expected an address that may be connected to, got "[::1]:2": ::1 is loopback',
    ]);
  });

  it("describes a hundred problems, and counts the others", () => {
    const { problems, problemCount } = readHostList(Array.from({ length: 1_000 }, () => 5));
    expect([problems.length, problemCount]).toEqual([100, 1_000]);
  });

  it("removes no host while the list has problems", () => {
    const list = new HostList();
    const [a, b, c] = ["a", "b", "c"].map((hostId) => hostListOf([{ hostId }])[0]!) as [never, never, never];
    list.replace([a, b], 1);
    expect(list.replace([a, c], 2, false).gone).toEqual([]);
    expect(list.replace([a], 3).gone).toEqual([b, c]);
  });

  it("reports the hosts that a new list names, and those that it no longer names", () => {
    const list = new HostList();
    const first = list.replace(hostListOf([{ hostId: "a" }, { address: "10.0.0.1:1" }]), 5);
    expect(first.gone).toEqual([]);
    expect(first.seen).toMatchObject([
      { source: "file", hostId: "a", atMs: 5 },
      { source: "file", address: "10.0.0.1:1", atMs: 5 },
    ]);
    const second = list.replace(hostListOf([{ hostId: "a", labels: { zone: "b" } }]), 6);
    expect(second.seen).toHaveLength(1);
    expect(second.gone).toMatchObject([{ address: "10.0.0.1:1" }]);
    expect(list.size).toBe(1);
  });

  it("leaves a registry with exactly the hosts of the last list", () => {
    const ids = fc.uniqueArray(fc.constantFrom("a", "b", "c", "d", "e"));
    fc.assert(
      fc.property(fc.array(ids, { minLength: 1 }), (lists) => {
        const registry = new HostRegistry();
        const list = new HostList();
        for (const [atMs, names] of lists.entries()) {
          const { seen, gone } = list.replace(hostListOf(names.map((hostId) => ({ hostId }))), atMs);
          for (const sighting of seen) registry.see(sighting);
          for (const { hostId } of gone) registry.unsee(hostId!, "file");
        }
        expect([...registry.hosts].map(({ key }) => key).sort()).toEqual(lists.at(-1)!.toSorted());
      }),
    );
  });
});
