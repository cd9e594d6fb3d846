import { once } from "node:events";
import { createServer } from "node:http";
import { onTestFinished } from "vitest";
import { folderWith, sendJson } from "./discovery.ts";

const ports = [
  { Name: "web", Protocol: "tcp", TargetPort: 80, PublishedPort: 8_080, PublishMode: "ingress" },
  { Protocol: "udp", TargetPort: 53, PublishedPort: 53, PublishMode: "ingress" },
];

function container(
  name: string,
  mode: string,
  networks: Record<string, string>,
  fields: object = {},
): object {
  const attachments = Object.entries(networks).map(([id, ip]) => [id, { NetworkID: id, IPAddress: ip }]);
  return {
    Id: name,
    Names: [`/${name}`],
    HostConfig: { NetworkMode: mode },
    NetworkSettings: { Networks: Object.fromEntries(attachments) },
    ...fields,
  };
}

const lists: Record<string, object[]> = {
  networks: [
    { Id: "front", Name: "ingress", Scope: "swarm", Ingress: true, Labels: null },
    { Id: "back", Name: "backend", Scope: "local", Internal: true, Labels: { "com.example/tier": "2" } },
  ],
  "containers/json": [
    container(
      "web",
      "default",
      { front: "127.0.1.1", back: "127.0.2.1" },
      {
        Image: "nginx",
        Labels: { "prometheus-job": "web", "größe😀": "x" },
        Ports: [
          { Type: "tcp", PrivatePort: 80, PublicPort: 8_080, IP: "127.0.0.1" },
          { Type: "tcp", PrivatePort: 443 },
          { Type: "udp", PrivatePort: 53 },
        ],
      },
    ),
    container("worker", "back", { back: "127.0.2.2" }, { Ports: null }),
    container("exporter", "host", { host: "" }),
    container("sidecar", "container:worker", {}),
  ],
  nodes: [
    {
      ID: "manager",
      Spec: { Role: "manager", Availability: "active", Labels: { "rack.id": "7" } },
      Description: {
        Hostname: "a",
        Platform: { Architecture: "x86_64", OS: "linux" },
        Engine: { EngineVersion: "27.1.1" },
      },
      Status: { State: "ready", Addr: "127.0.0.1" },
      ManagerStatus: { Reachability: "reachable", Addr: "127.0.0.1:2377" },
    },
    { ID: "worker", Spec: { Role: "worker" }, Status: { State: "down", Addr: "::1" } },
  ],
  services: [
    {
      ID: "web",
      Spec: {
        Name: "shop_web",
        Labels: { "com.docker.stack.namespace": "shop" },
        Mode: { Replicated: { Replicas: 1 } },
        TaskTemplate: { ContainerSpec: { Image: "nginx", Hostname: "web" } },
      },
      Endpoint: { Ports: ports, VirtualIPs: [{ NetworkID: "front", Addr: "127.0.1.9/24" }] },
      UpdateStatus: { State: "completed" },
    },
    {
      ID: "agent",
      Spec: { Name: "agent", Mode: { Global: {} }, TaskTemplate: { ContainerSpec: { Image: "agent" } } },
      Endpoint: { VirtualIPs: [{ NetworkID: "back", Addr: "127.0.2.9/24" }] },
    },
  ],
  tasks: [
    {
      ID: "web.1",
      ServiceID: "web",
      NodeID: "manager",
      Slot: 1,
      DesiredState: "running",
      Spec: { ContainerSpec: { Labels: { "app.tier": "front" } } },
      Status: { State: "running", ContainerStatus: { ContainerID: "c1" }, PortStatus: { Ports: ports } },
      NetworksAttachments: [{ Network: { ID: "front" }, Addresses: ["127.0.1.1/24"] }],
    },
    {
      ID: "agent.1",
      ServiceID: "agent",
      Status: { State: "pending" },
      NetworksAttachments: [{ Network: { ID: "back" }, Addresses: ["127.0.2.1/24"] }],
    },
  ],
};

/** Mocks the lists of the Docker Engine API and their filter `id`, on a new socket. @returns the value for `host` */
export async function mockDocker(failure: () => string = () => ""): Promise<string> {
  const socket = `${await folderWith()}/mock.sock`;
  const server = createServer((request, response) => {
    if (failure() !== "") return sendJson(response, { message: failure() }, 503);
    const url = new URL(request.url!, "http://localhost");
    const { id } = JSON.parse(url.searchParams.get("filters") ?? "{}");
    const ids: unknown[] | undefined = id && (Array.isArray(id) ? id : Object.keys(id));
    const items: { Id?: string; ID?: string }[] = lists[url.pathname.replace(/^(\/v[\d.]+)?\//, "")] ?? [];
    sendJson(
      response,
      items.filter((item) => ids?.includes(item.Id ?? item.ID) ?? true),
    );
  });
  await once(server.listen(socket), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return `unix://${socket}`;
}
