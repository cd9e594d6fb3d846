import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { alertmanagerMessage } from "../src/notify/webhook-message.ts";
import { html } from "../src/receivers/markup.ts";
import { NotificationTemplates } from "../src/receivers/notification-templates.ts";
import { amtool } from "./support/promtool.ts";
import { notificationOf, origin, renderWith } from "./support/test-integration.ts";

const files = {
  "a.tmpl":
    'outside{{ define "one" }}old{{ end }}{{ define "two" }}{{ block "inner" . }}default{{ end }}{{ end }}',
  "b.tmpl":
    '{{ define "one" -}} {{ . }} {{- end }}{{ define "two" }} {{ end }}{{ define "inner" }}<i>{{ . }}</i>{{ end }}',
};
const text = [
  '{{ template "a.tmpl" }} {{ template "one" $v }} {{ template "two" $v }} {{ block "own" .Status }}{{ . }}{{ end }}',
  '<!DOCTYPE html><title>{{ $v }}</title><!-- {{ $v }} --> 1 < 2 {{ "<b>" }} {{ "<b>" | safeHtml }} {{ $v | html }}',
  `<p title="{{ $v }}" class='a {{ $v }}' id={{ $v }} style="color: {{ $v }}">{{ printf "%q" $v }}</p>`,
  '<a href="{{ $v }}"><a HREF = "/a/{{ $v }}?q={{ $v }}"><img src="{{ template "one" $v }}"/>',
  '<a href="{{ .ExternalURL }}/#/a?q={{ $v | urlquery }}">{{ $v | urlquery }}</a>',
  "<style>p > a { color: {{ $v }} }</style>{{ range .Alerts }}{{ .StartsAt }} {{ .Labels.nosuch }}{{ end }}",
].join("\n");

describe.runIf(amtool !== undefined).each(["text", "html"])("a template of the type %s", (type) => {
  it.each(["#f00", `<b a="1">&amp; 'ü'+`, "javascript:alert(1)", "https://h/a b?c=%20&d=%zz", ""])(
    "renders %j as amtool does",
    async (value) => {
      await using temp = await TempDirectory.create();
      const templates = new NotificationTemplates();
      for (const [name, content] of Object.entries(files)) {
        templates.add(name, content);
        await writeFile(join(temp.path, name), content);
      }
      const data = join(temp.path, "data.json");
      await writeFile(data, JSON.stringify(alertmanagerMessage(notificationOf([value]), origin)));
      // Go 1.19 leaves an unquoted attribute empty, which later releases reject as mon does (CVE-2023-29400).
      const source = value === "" ? text.replace("id={{ $v }}", "") : text;
      const options = {
        type,
        data,
        glob: `${temp.path}/*.tmpl`,
        text: `{{ $v := .CommonLabels.v }}${source}`,
      };
      const flags = Object.entries(options).map(([name, option]) => `--template.${name}=${option}`);
      const { stdout } = await promisify(execFile)(amtool!, ["template", "render", ...flags]);
      expect(renderWith(source, value, type === "html" ? html : undefined, templates)).toBe(stdout);
    },
  );
});
