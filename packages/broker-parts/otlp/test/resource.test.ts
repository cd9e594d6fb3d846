import { expect, it } from "vitest";
import { type Attributes, gauge, requestOf, translated } from "./support/requests.ts";

function seriesOf(
  resource: Attributes,
  points: Attributes[] = [{}],
  promoteResourceAttributes: string[] = [],
): string[] {
  const { samples } = translated(requestOf([resource, [gauge("m", ...points)]]), {
    promoteResourceAttributes,
  });
  return Object.keys(samples).filter((series) => series.startsWith("m{"));
}

it("tells processes, containers and pods apart when they have no instance id", () => {
  expect(seriesOf({ "host.name": "box", "process.pid": 7n, "os.type": "linux" })).toEqual([
    'm{instance="box",process_pid="7"}',
  ]);
  expect(seriesOf({ "host.name": "box", "container.id": "c1" })).toEqual([
    'm{container_id="c1",instance="box"}',
  ]);
  expect(seriesOf({ "service.name": "web", "k8s.namespace.name": "shop", "k8s.pod.name": "web-0" })).toEqual([
    'm{instance="(none)",job="web",k8s_namespace_name="shop",k8s_pod_name="web-0"}',
  ]);
  expect(seriesOf({ "service.instance.id": "a", "process.pid": 7n })).toEqual(['m{instance="a"}']);
});

it("promotes the configured attributes, with or without an instance id", () => {
  const resource = { "service.instance.id": "a", "service.version": "2", "process.pid": 7n };
  expect(seriesOf(resource, [{}], ["service.version", "absent"])).toEqual([
    'm{instance="a",service_version="2"}',
  ]);
});

it("keeps a point's own labels as exported ones where the resource has the same names", () => {
  const resource = { "host.name": "box", "service.name": "checker", "process.pid": 7n };
  const points = [
    { instance: "db-1", job: "db" },
    { instance: "db-2", exported_instance: "proxy" },
    { "process.pid": 8n },
    { "process.pid": 7n },
  ];
  const own = 'instance="box",job="checker",process_pid="7"';
  expect(seriesOf(resource, points)).toEqual([
    `m{exported_instance="db-1",exported_job="db",${own}}`,
    `m{exported_exported_instance="db-2",exported_instance="proxy",${own}}`,
    `m{exported_process_pid="8",${own}}`,
    `m{${own}}`,
  ]);
});

it("stores one target_info for a resource that a batch repeats", () => {
  const resource = { "host.name": "box" };
  const { points } = translated(requestOf([resource, [gauge("a", {})]], [resource, [gauge("b", {})]]));
  expect(points.map(({ metadata }) => metadata.name)).toEqual(["a", "target_info", "b"]);
});
