import { expect, it } from "vitest";
import {
  AddressChooser,
  createNodeProbes,
  HostFile,
  MulticastSocket,
  ProcessProvider,
  WebhookProvider,
} from "../src/index.ts";
import { createTargetSource } from "../src/targets.ts";

const wrong = { range: ["127.0.0.0/8"] } as never;

it.each(
  Object.entries({
    AddressChooser: () => new AddressChooser(wrong),
    createNodeProbes: () => createNodeProbes(wrong),
    createTargetSource: () => createTargetSource({ kind: "file", files: [] }, wrong),
    HostFile: () => new HostFile(wrong),
    MulticastSocket: () => new MulticastSocket(wrong),
    ProcessProvider: () => new ProcessProvider(wrong),
    WebhookProvider: () => new WebhookProvider(wrong),
  }),
)("%s refuses an unknown option", (name, create) => {
  expect(create).toThrow(`${name} has no option range`);
});
