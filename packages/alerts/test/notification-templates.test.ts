import { describe, expect, it } from "vitest";
import {
  basicMarkdown,
  discordMarkdown,
  html,
  slackMarkup,
  taggedText,
  telegramMarkups,
} from "../src/receivers/markup.ts";
import { NotificationTemplates } from "../src/receivers/notification-templates.ts";
import { renderWith } from "./support/test-integration.ts";

const markups = {
  html,
  slack: slackMarkup,
  discord: discordMarkdown,
  basic: basicMarkdown,
  tagged: taggedText,
  ...telegramMarkups,
};

describe("escaping", () => {
  // In the expected text, ° is a zero-width space.
  it.each<[keyof typeof markups, string, string, string]>([
    ["slack", "<!here> *{{ $v }}*", "<!channel> @here", "<!here> *&lt;!channel&gt; @°here*"],
    ["slack", "{{ $v }}", "*a* _b_ `c` [d](e)", "*a* _b_ `c` [d]°(e)"],
    ["slack", "{{ $v }}", "rm ~/*.gz at [::1]:9100 a[5m]", "rm ~/*.gz at [::1]:9100 a[5m]"],
    ["slack", "{{ $v }}", "http://h/<!here>,@here", "http://h/&lt;!here&gt;,%40here"],
    ["slack", "{{ $v }}", "[a http://h](http://i)", "[a http://h%5d(http://i)"],
    ["slack", "{{ $v }}{{ $v }}", "(b) [a]", "(b) [a]°(b) [a]"],
    ["slack", "http://h/?q={{ $v }}", "@a @b", "http://h/?q=%40a @°b"],
    ["basic", "{{ $v }}", "*.gz\n[a]: http://h", "*.gz\n[a]°: http://h"],
    ["discord", "http://h/{{ $v }}", "_a _b", "http://h/_a \\_b"],
    ["discord", "{{ $v }}", "http://h/<@1>", "http://h/%3c%401>"],
    ["discord", "`{{ $v }}`", "a`b", "`a°`\\``°b`"],
    ["tagged", "{{ $v }} {{ $v }}", "it's < 5", "it's < 5 it's < 5"],
    [
      "slack",
      "{{ $v }}",
      "node_load1 * 2 a@example.org http://h/_a/@b",
      "node_load1 * 2 a@example.org http://h/_a/@b",
    ],
    ["slack", "`{{ $v }}`", "*a*`", "`*a*``"],
    ["slack", "<{{ $v }}|go>", "!channel", "<%21channel|go>"],
    ["slack", "<@{{ $v }}>", "U1", "<@U1>"],
    ["slack", '{{ printf "<%s|go> %.1f%%" $v 1.5 }}', "http://h/_a|b>", "<http://h/_a%7cb&gt;|go> 1.5%"],
    ["slack", '{{ index (dict "a_b" "<@U1>") $v }}', "a_b", "<@U1>"],
    ["slack", '{{ if eq $v "<a>" }}{{ or "" "<!here>" }}{{ end }}', "<a>", "<!here>"],
    ["slack", '{{ stringSlice "<@U1>" $v | join " *|* " }}', "<@U2>", "<@U1> *|* &lt;@°U2&gt;"],
    ["slack", '{{ reReplaceAll "(.+):.*" "*$1*" $v | toUpper }}', "<a>:1", "*&lt;A&gt;*"],
    ["slack", "{{ urlUnescape $v | safeHtml }}", "%3C!here%3E", "&lt;!here&gt;"],
    ["slack", "{{ printf $v }}", "<!here>", "&lt;!here&gt;"],
    ["slack", '{{ print $v "" }}', "\ufde1!here\ufde3", "\ufde1!here\ufde3"],
    [
      "discord",
      "@here **{{ $v }}**",
      "@everyone <@&1> [a](b) *",
      "@here **@°everyone <°@°&1> \\[a\\](b) \\***",
    ],
    ["discord", "[go]({{ $v }})", "http://h/_a) b", "[go](http://h/_a%29%20b)"],
    ["discord", "```{{ $v }}```{{ $v }}", "*`", "```*°`°```\\*\\`"],
    ["discord", "{{ $v }}", "# a\n> b", "°# a\n°> b"],
    ["basic", "**{{ $v }}**", "<at>a</at> [b](c)", "**<°at>a<°/at> [b]°(c)**"],
    ["tagged", '<a href="{{ $v }}">{{ $v }}</a>', '"><@a', '<a href="%22%3e%3c@a">"><°@a</a>'],
    ["MarkdownV2", "*{{ $v }}*", "db-7.a_b\\", "*db\\-7\\.a\\_b\\\\*"],
    ["MarkdownV2", '{{ reReplaceAll "([_.])" `\\$1` $v }}', "a_b.c*", "a\\_b\\.c\\*"],
    ["Markdown", "{{ $v }} _{{ $v }}_ `{{ $v }}`", "a_b", "a\\_b _a_\\__b_ `a_b`"],
    ["Markdown", "[{{ $v }}](http://h/a_b) {{ $v }}", "](_", "[]][(_](http://h/a_b) ](\\_"],
    ["HTML", "<b>{{ $v }}</b> @ann", "<i>@bob", "<b>&lt;i&gt;@°bob</b> @ann"],
    ["html", '{{ $v | reReplaceAll "\\n" "<br>" | safeHtml }}', "<i>\na", "&lt;i&gt;<br>a"],
    ["html", '{{ printf `<a href="%s">` $v | safeHtml }}', "javascript:a", '<a href="#ZgotmplZ">'],
    ["html", "<script>{{ $v }}</script>{{ $v }}", "a", "<script>ZgotmplZ</script>a"],
  ])("for %s renders %s with %j", (markup, text, value, expected) => {
    expect(renderWith(text, value, markups[markup]).replaceAll("\u200b", "°")).toBe(expected);
  });

  it.each(["slack", "discord", "basic", "tagged", ""] as const)("for %j leaves URLs intact", (markup) => {
    const urls = [
      "https://h/d/shop?var-pod=$__all",
      "https://h/#/?_g=(time:(from:now-1h))&_a=(index:'shop-*')",
      "http://[::1]:3000/~shop/_drafts/@ann?match[]=a|b[5m]",
    ].join(" ");
    expect(renderWith("{{ $v }}", urls, markups[markup]).replaceAll("&amp;", "&")).toBe(urls);
  });
});

describe("limits", () => {
  it.each([
    ["recursion", '{{ define "a" }}{{ template "a" }}{{ end }}{{ template "a" }}', "levels deep"],
    ["a long loop", "{{ range 2000000 }}{{ end }}", "actions"],
    ["a list that doubles", "{{ range 99 }}{{ $v = list $v $v }}{{ end }}{{ $v }}", "longer than"],
    [
      "repeated work on a long string",
      "{{ range 19 }}{{ $v = print $v $v }}{{ end }}{{ range 999 }}{{ $_ := trimSpace $v }}{{ end }}",
      "actions",
    ],
  ])("end %s", (_, text, error) => {
    expect(() => renderWith(text, "a")).toThrow(error);
  });

  it("cut off long output", () => {
    expect(renderWith("{{ range 9999 }}{{ $v }}{{ end }}", "a".repeat(1_000))).toHaveLength(2 ** 20);
  });
});

it("a redefined default template changes the defaults that call it", () => {
  const templates = new NotificationTemplates();
  const title = (): string =>
    renderWith('{{ template "slack.default.title" . }}', "db-7", undefined, templates);
  expect(title()).toBe("[FIRING:1] Down (db-7)");
  templates.add("a.tmpl", '{{ define "__subject" }}{{ .Receiver }}{{ end }}');
  expect(title()).toBe("db");
});
