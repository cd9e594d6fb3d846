// Health check: exits with 0 if the broker in this container responds, with or without TLS.
import http from "node:http";
import https from "node:https";

const address = `127.0.0.1:${process.env.MON_LISTEN_HTTP_PORT ?? 7480}/healthz`;

function isHealthy(client, url) {
  const { promise, resolve } = Promise.withResolvers();
  const request = client.get(url, { rejectUnauthorized: false, timeout: 5000 }, (response) => {
    response.resume();
    resolve(response.statusCode === 200);
  });
  request.once("timeout", () => request.destroy(new Error("no answer")));
  request.once("error", () => resolve(false));
  return promise;
}

const isServing =
  (await isHealthy(http, `http://${address}`)) || (await isHealthy(https, `https://${address}`));
process.exitCode = isServing ? 0 : 1;
