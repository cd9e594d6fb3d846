import { expect, it } from "vitest";
import { redactedText, redactedUrl } from "../src/messages.ts";

it.each([
  "postgres://app:hunter2@db:5432/shop?sslmode=disable",
  "redis://:hunter2@db:6379",
  "redis://hunter2@db:6379",
  "amqp://app:a/b@hunter2@db/",
  "app:hunter2@tcp(db:3306)/shop",
  "host=db user=app password=hunter2 dbname=shop",
  "host=db password='a hunter2'",
  "Server=db;Uid=app;Pwd=hunter2;",
  "https://db/health?a=1&access_token=hunter2",
])("hides the password in the parameter %s, and keeps its host", (value) => {
  const url = new URL("http://exporter:9187/probe");
  url.searchParams.set("target", value);
  for (const shown of [
    redactedText(value),
    redactedUrl(url),
    redactedUrl(new URL(`${url.origin}/?target=${value}`)),
  ]) {
    expect(shown).not.toContain("hunter2");
    expect(shown).toContain("db");
  }
});

it("leaves everything else as it is", () => {
  const url = "http://exporter:9115/probe?module=http_2xx&target=https%3A%2F%2Fa.example%3A8443%2Fb+c&up=%zz";
  expect(redactedUrl(new URL(url))).toBe(url);
  for (const text of ["db:5432", "ann@example.org", '{key="a"}', "nginx:1.27@sha256:0a1b"])
    expect(redactedText(text)).toBe(text);
});
