import { expect, it } from "vitest";
import { settingOf, withSetting } from "../src/service-options.ts";

it("replaces a saved option, and keeps the other lines", () => {
  const setting = settingOf("agent", "broker", ["https://a:7400", "https://b:7400"]);
  expect(withSetting("agent", "# note\nMON_AGENT_BROKER=x\nA=1", setting)).toBe(
    '# note\nMON_AGENT_BROKER="https://a:7400,https://b:7400"\nA=1\n',
  );
});

it("appends a key, unless the file has it in a nested form", () => {
  const setting = settingOf("broker", "backup-dir", ["/mnt/backups/"]);
  expect(withSetting("broker", "# directory: /a\n", setting)).toBe(
    '# directory: /a\nstore.backup.directory: "/mnt/backups"\n',
  );
  expect(() => withSetting("broker", "store:\n  backup: { directory: /a }", setting)).toThrow("already sets");
});

it("refuses the other service's options, and a URL for a path", () => {
  expect(() => settingOf("broker", "scrape-group", ["a"])).toThrow("no option --scrape-group");
  expect(() => settingOf("broker", "backup-dir", ["s3://a/b"])).toThrow("set store.backup.directory");
});

it("saves the agent's host id and its switch", () => {
  const settings = [
    settingOf("agent", "host-id", ["a.example.org"]),
    settingOf("agent", "rename-localhost", ["true"]),
  ];
  expect(settings.reduce((text, setting) => withSetting("agent", text, setting), "# note")).toBe(
    '# note\nMON_AGENT_HOST_ID="a.example.org"\nMON_AGENT_RENAME_LOCALHOST="true"\n',
  );
});
