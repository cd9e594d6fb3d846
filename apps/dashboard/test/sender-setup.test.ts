import { describe, expect, it } from "vitest";
import { defaultHost, isHost, type Sender, targetOf } from "../src/settings/add-host/sender-setup.ts";

const exposed = {
  hosts: ["10.0.0.5"],
  isLoopback: false,
  grpcPort: 7400,
  httpPort: 7480,
  hasTls: false,
  authority: "",
};
const local = { ...exposed, hosts: ["::1"], isLoopback: true };
const secured = { ...exposed, hosts: ["mon-1"], hasTls: true, authority: "PEM" };

describe("the addresses for the agent and for Prometheus", () => {
  it.each([
    ["the page's own host", exposed, "http://mon.lan:7480", "http://mon.lan:7400", "http://mon.lan:7480"],
    [
      "not localhost, if the broker has a better one",
      exposed,
      "http://localhost:7480",
      "http://10.0.0.5:7400",
      "http://10.0.0.5:7480",
    ],
    [
      "not the end of a tunnel",
      exposed,
      "http://127.0.0.1:9000",
      "http://10.0.0.5:7400",
      "http://10.0.0.5:7480",
    ],
    [
      "loopback, if the broker listens only there",
      local,
      "http://localhost:7480",
      "http://[::1]:7400",
      "http://[::1]:7480",
    ],
    [
      "a proxy with its path, but not for gRPC",
      secured,
      "https://example.com/mon",
      "https://mon-1:7400",
      "https://example.com/mon",
    ],
  ])("are %s", (_, endpoints, pageUrl, ...expected) => {
    const urlOf = (sender: Sender): string =>
      targetOf(sender, endpoints, pageUrl, defaultHost(endpoints, pageUrl)).url;
    expect([urlOf("agent"), urlOf("prometheus")]).toEqual(expected);
  });

  it("come with the broker's authority, unless a proxy ends the connection", () => {
    const authorityOf = (sender: Sender): string =>
      targetOf(sender, secured, "https://example.com", "mon-1").authority;
    expect([authorityOf("agent"), authorityOf("collector")]).toEqual(["PEM", ""]);
  });

  it("are only made of host names and IP addresses", () => {
    expect(["mon-1.lan", "10.0.0.5", "fd00::1"].filter(isHost)).toHaveLength(3);
    expect(["", "mon:7400", "http://mon", "a b", "it's"].filter(isHost)).toEqual([]);
  });
});
