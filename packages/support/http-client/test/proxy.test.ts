import { expect, it } from "vitest";
import { proxyFor } from "../src/proxy.ts";

const proxy = "http://127.0.0.1:3128/";

it.each([
  ["https", { HTTPS_PROXY: proxy }, proxy],
  ["https", { HTTPS_PROXY: "", https_proxy: "127.0.0.1:3128" }, proxy],
  ["https", { HTTP_PROXY: proxy }, undefined],
  ["http", { HTTPS_PROXY: proxy }, undefined],
  ["http", { http_proxy: proxy }, proxy],
])("for an %s URL, %j selects the proxy %s", (scheme, env, expected) => {
  expect(proxyFor(new URL(`${scheme}://hooks.localhost.test`), env)?.href).toBe(expected);
});

it.each([
  ["localhost:9093", "", true],
  ["127.0.0.1", "a.test", true],
  ["[::1]:9093", "", true],
  ["a.test.", "", false],
  ["a.test", "b.test, *", true],
  ["am.a.test", "b.test, A.test", true],
  ["am.a.test", "*.a.test:443", true],
  ["am.a.test:9093", ".a.test:443", false],
  ["ama.test", "a.test", false],
  ["127.1.2.3", "127.1.0.0/16", true],
  ["127.2.2.3", "127.1.0.0/16,127.2.0.0/99,::/0,x/8", false],
  ["[2001:db8::7]", "2001:db8::/32", true],
  ["[2001:db8::7]", "2001:db8::7", true],
])("%s with NO_PROXY=%j is reached directly: %s", (host, NO_PROXY, isDirect) => {
  expect(proxyFor(new URL(`https://${host}`), { HTTPS_PROXY: proxy, NO_PROXY }) === undefined).toBe(isDirect);
});

it("names an invalid variable without showing its value", () => {
  expect(() => proxyFor(new URL("https://a.test"), { HTTPS_PROXY: "socks5://u:SECRET@127.0.0.1" })).toThrow(
    /^HTTPS_PROXY is not an http or https URL: correct it, or add a.test to NO_PROXY$/,
  );
});
