import type { HostCheckRule } from "@mon/config";
import { HostRegistry, type HostSighting } from "@mon/hostmgr/hosts";
import { describe, expect, it } from "vitest";
import { CheckRules } from "../src/check-rules.ts";

function checksOf(
  checks: readonly HostCheckRule[],
  seen: Partial<HostSighting> = {},
): Record<string, unknown>[] {
  const rules = new CheckRules({ checks, scriptFolders: ["/etc/mon/checks"], ranges: [] });
  const host = new HostRegistry().see({ source: "scan", hostId: "web-1", atMs: 0, ...seen })!;
  return rules.of(host).map(({ intervalMs: _, timeoutMs: __, ...spec }) => ({ ...spec }));
}

describe("rules for checks", () => {
  it("fill in the host's id and address", () => {
    const checks: HostCheckRule[] = [
      { hosts: "web-*", checkId: "page", kind: "http", url: "http://{address}:8080/{host}" },
      { hosts: "*", checkId: "ssh", kind: "tcp", port: 22 },
      { hosts: "*", checkId: "api", kind: "grpc", port: 50_051, host: "{host}.internal" },
      {
        hosts: "*",
        checkId: "disk",
        kind: "script",
        path: "/etc/mon/checks/disk",
        args: ["-H", "{address}"],
      },
    ];
    expect(checksOf(checks, { address: "[2001:db8::1]:7410" })).toEqual([
      { checkId: "page", kind: "http", url: "http://[2001:db8::1]:8080/web-1", statuses: [[200, 399]] },
      { checkId: "ssh", kind: "tcp", host: "2001:db8::1", port: 22 },
      { checkId: "api", kind: "grpc", host: "web-1.internal", port: 50_051, service: "", isTls: false },
      { checkId: "disk", kind: "script", path: "/etc/mon/checks/disk", args: ["-H", "[2001:db8::1]"] },
    ]);
  });

  it("apply to hosts by id and labels; the first with a checkId wins, before the check of a listed address", () => {
    const tcp = (port: number, rule: Partial<HostCheckRule> = {}) =>
      ({ hosts: "*", checkId: "address", kind: "tcp", port, ...rule }) as HostCheckRule;
    const address = "10.0.0.7:7410";
    const portOf = (checks: readonly HostCheckRule[], seen?: Partial<HostSighting>) =>
      checksOf(checks, { address, source: "file", ...seen }).map(({ port }) => port);
    expect(portOf([])).toEqual([7410]);
    expect(portOf([tcp(1, { hosts: "db-?" }), tcp(2), tcp(3)])).toEqual([2]);
    const forDatabases = tcp(1, { labels: { role: "db" } });
    expect(portOf([forDatabases])).toEqual([7410]);
    expect(portOf([forDatabases], { labels: new Map([["role", "db"]]) })).toEqual([1]);
  });

  it("are skipped for hosts without the address or id that they need", () => {
    const ssh: HostCheckRule = { hosts: "*", checkId: "ssh", kind: "tcp", port: 22 };
    expect(checksOf([ssh])).toEqual([]);
    expect(checksOf([{ ...ssh, host: "{host}" }])).toMatchObject([{ host: "web-1" }]);
  });

  it.each<[HostCheckRule, string]>([
    [
      { hosts: "*", checkId: "a", kind: "script", path: "/tmp/x" },
      'hosts.checks[0]: expected path to be in one of /etc/mon/checks, got "/tmp/x" (default)',
    ],
    [
      { hosts: "*", checkId: "a", kind: "http", url: "http://{address}/", bodyMatch: "(" },
      'hosts.checks[0]: expected bodyMatch to be an expression of RE2, got "(": error parsing regexp: missing closing )',
    ],
  ])("refuse %j", (rule, message) => {
    expect(() => checksOf([rule])).toThrow(message);
  });

  it("do not repeat the password of a URL that they refuse", () => {
    const rule: HostCheckRule = {
      hosts: "*",
      checkId: "a",
      kind: "http",
      url: "http://ann:hunter2@127.0.0.1/?key=1",
    };
    expect(() => checksOf([rule])).toThrow('got "http://<redacted>@127.0.0.1/<redacted>" (default)');
  });

  // Nothing is connected to: the address alone decides.
  it.each<[Partial<HostCheckRule>, string]>([
    [{ kind: "http", url: "http://169.254.169.254/latest/{host}" }, "169.254.169.254 is link-local"],
    [{ kind: "http", url: "https://[64:ff9b::a9fe:a9fe]:8443/" }, "which leads to 169.254.169.254"],
    [{ kind: "http", url: "http://2130706433/" }, "127.0.0.1 is loopback"],
    [{ kind: "tcp", host: "127.0.0.1", port: 1 }, "127.0.0.1 is loopback"],
    [{ kind: "grpc", host: "fe80::1", port: 1 }, "fe80::1 is link-local"],
    [{ kind: "grpc", host: "localhost", port: 1 }, "localhost is loopback"],
  ])("refuse %j, whose address may never be connected to", (rule, reason) => {
    const checks = [{ hosts: "*", checkId: "a", ...rule } as HostCheckRule];
    expect(() => checksOf(checks)).toThrow(/^hosts\.checks\[0\]: expected /);
    expect(() => checksOf(checks)).toThrow(reason);
  });

  it("accept addresses that hosts.ranges allows, and names that may resolve to one", () => {
    const checks: HostCheckRule[] = [
      { hosts: "*", checkId: "a", kind: "tcp", host: "127.0.0.1", port: 1 },
      { hosts: "*", checkId: "b", kind: "http", url: "http://{address}:80/" },
      { hosts: "*", checkId: "c", kind: "http", url: "http://app_web_1/{address}" },
    ];
    const allowing = (...ranges: string[]) => new CheckRules({ checks, scriptFolders: [], ranges });
    expect(() => allowing("127.0.0.0/8")).not.toThrow();
    expect(() => allowing("10.0.0.0/8")).toThrow("127.0.0.1 is in none of the ranges that are allowed");
  });
});
